import { once } from 'node:events';
import { type AddressInfo, connect, createServer, type Server, type Socket } from 'node:net';

/** Listens on a free port. */
export async function listenOnLoopback(): Promise<Server> {
  const server = createServer().listen(0, '127.0.0.1');
  await once(server, 'listening');
  return server;
}

/** A port of loopback that leads to a Unix socket: browsers know none, and a firewall's own loopback is in its namespace. */
export class PageDoor {
  readonly #server: Server;
  readonly #sockets = new Set<Socket>();

  /** @param server one that listens already */
  constructor(socketPath: string, server: Server) {
    this.#server = server.on('connection', (inner) => {
      const outer = connect(socketPath);
      for (const socket of [inner, outer]) {
        this.#sockets.add(socket);
        socket.once('close', () => this.#sockets.delete(socket));
        // Either end may go at any time, as firewalls do here; the other end is told by its close.
        socket.on('error', () => undefined);
        socket.once('close', () => (socket === inner ? outer : inner).destroy());
      }
      inner.pipe(outer).pipe(inner);
    });
  }

  static async open(socketPath: string): Promise<PageDoor> {
    return new PageDoor(socketPath, await listenOnLoopback());
  }

  get origin(): string {
    return `http://127.0.0.1:${(this.#server.address() as AddressInfo).port}`;
  }

  close(): void {
    this.#server.close();
    for (const socket of this.#sockets) socket.destroy();
  }
}
