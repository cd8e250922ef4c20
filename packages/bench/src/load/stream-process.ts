/** One end of a UDP flow in which the server sends a datagram every millisecond. A stateful firewall passes those only if it has the flow. */
import { createSocket } from 'node:dgram';

/** `pause` is answered with the longest silence since the last request. */
export type StreamRequest =
  | { readonly kind: 'serve' }
  | { readonly kind: 'pause' }
  | { readonly kind: 'open'; readonly host: string };

export type StreamAnswer = StreamRequest & { readonly pauseMs: number };

const port = 7_200;
const socket = createSocket('udp4').bind(port);
let lastMs = 0;
let pauseMs = 0;

function note(): void {
  pauseMs = Math.max(pauseMs, performance.now() - lastMs);
  lastMs = performance.now();
}

process.on('message', (request: StreamRequest) => {
  if (request.kind === 'serve') {
    socket.once('message', (data, from) =>
      setInterval(() => socket.send(data, from.port, from.address), 1),
    );
  } else if (request.kind === 'open') socket.on('message', note).send('?', port, request.host);
  note();
  process.send!({ ...request, pauseMs });
  pauseMs = 0;
});
process.on('disconnect', () => process.exit());
