import { once } from 'node:events';
import { rm } from 'node:fs/promises';
import { createServer } from 'node:http';
import { PROBLEM_TYPE, problemOf } from './problem.ts';
import { listenOnUnixSocket } from './unix-socket.ts';

/**
 * The administrator's socket of a daemon that has no node yet. It answers every request with the problem `not-ready`.
 * @returns A function that closes and removes the socket.
 * @throws {SocketInUseError | NotASocketError} As `AdminApi.start`.
 */
export async function listenNotReady(
  socket: string,
  reason: () => string,
): Promise<() => Promise<void>> {
  const server = createServer((_request, response) => {
    const problem = problemOf('not-ready', reason());
    response.writeHead(problem.status, { 'content-type': PROBLEM_TYPE, connection: 'close' });
    response.end(JSON.stringify(problem));
  });
  await listenOnUnixSocket(socket, (path) => once(server.listen({ path }), 'listening'));
  return async () => {
    await rm(socket, { force: true });
    server.close();
    server.closeAllConnections();
  };
}
