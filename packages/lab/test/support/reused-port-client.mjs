// Arguments: server, port, local port. Each line of the input is a command, and is answered with `true`.
import { once } from 'node:events';
import { connect } from 'node:net';
import { createInterface } from 'node:readline';

const [host, port, localPort] = process.argv.slice(2);
let socket;
const commands = {
  connect() {
    socket = connect({ host, port: Number(port), localPort: Number(localPort) });
    return commands.echo();
  },
  echo() {
    socket.write('x');
    return once(socket, 'data', { signal: AbortSignal.timeout(3_000) });
  },
  close: () => socket.destroy(),
};
for await (const line of createInterface({ input: process.stdin })) {
  await commands[line]();
  console.log('true');
}
