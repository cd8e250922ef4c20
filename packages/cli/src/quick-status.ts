import { statusText } from './output/status-text.ts';
import { jsonText } from './output/table.ts';
import { defaultSocket } from './socket-path.ts';
import { processTerminal } from './terminal.ts';

const answerMsMax = 500;
const answerBytesMax = 1 << 20;

/**
 * `raftwall status [--socket PATH] [--json]` without commander and `node:http`, which together take as long as Node's own startup.
 * Monitoring scripts run it often.
 *
 * @returns false for any other command line and after any failure. The caller then runs `main`, which also reports the error.
 */
export async function quickStatus(
  argv: readonly string[],
  variables: NodeJS.ProcessEnv,
): Promise<boolean> {
  const at = argv.indexOf('--socket');
  const socket = at === -1 ? defaultSocket(variables) : argv[at + 1];
  const rest = at === -1 ? argv : [...argv.slice(0, at), ...argv.slice(at + 2)];
  if (!socket || rest.filter((it) => it !== '--json').join() !== 'status') return false;
  try {
    const status = JSON.parse(await readStatus(socket));
    const terminal = processTerminal(variables);
    await terminal.out(rest.includes('--json') ? jsonText(status) : statusText(status, terminal));
    return true;
  } catch {
    return false;
  }
}

/** @returns the body of a 200 answer that is a JSON object; otherwise an empty text */
function readStatus(path: string): Promise<string> {
  const socket = process.getBuiltinModule('node:net').connect({ path });
  const timer = setTimeout(() => socket.destroy(), answerMsMax);
  const chunks: Buffer[] = [];
  socket.write('GET /v1/status HTTP/1.0\r\nHost: localhost\r\n\r\n');
  socket.on('data', (chunk: Buffer) => {
    chunks.push(chunk);
    if (socket.bytesRead > answerBytesMax) socket.destroy();
  });
  // `close` follows.
  socket.on('error', () => undefined);
  return new Promise((resolve) => {
    socket.on('close', () => {
      clearTimeout(timer);
      const answer = Buffer.concat(chunks).toString();
      const bodyAt = answer.indexOf('\r\n\r\n') + 4;
      resolve(
        answer.startsWith('HTTP/1.1 200 ') && answer[bodyAt] === '{' ? answer.slice(bodyAt) : '',
      );
    });
  });
}
