import { readFileSync } from 'node:fs';
import { connect, createServer, type TLSSocket } from 'node:tls';
import { OperationKind, OperationReader, OperationWriter } from '@raftwall/flow-table';
import {
  CommandBatch,
  CommandSocket,
  ConntrackAttribute,
  type ConntrackCursor,
  ConntrackKind,
  ConntrackStatus,
  EventListener,
  Protocol,
} from '@raftwall/netlink';
import { TcpState } from '@raftwall/netlink/constants';

/**
 * The smallest loop that makes raftwalld's kernel writes: it sends events over TLS, and writes those that it receives. It has no log, table,
 * filter, resend or resync. Arguments: CA, certificate, key, and on the active firewall the standbys' addresses.
 */
const [ca, cert, key] = process.argv.slice(2, 5).map((file) => readFileSync(file));
const standbys = process.argv.slice(5);
const port = 7650;
const headerBytes = 4;
const batchMax = 250;
/** As Raft's default. An empty message is a heartbeat, and is answered. */
const heartbeatMs = 50;
const heartbeat = Buffer.alloc(headerBytes);

const commands = new CommandSocket({});
const batch = new CommandBatch({ tcpWindowTracking: 'liberal' });
const [writer, reader] = [new OperationWriter(), new OperationReader()];
const links = standbys.map((host) =>
  connect({ host, port, ca, cert, key, checkServerIdentity: () => undefined })
    .setNoDelay(true)
    .resume(),
);

function send(events: ConntrackCursor): void {
  while (events.next()) {
    const { kind, entry } = events;
    const state = entry.protocol === Protocol.tcp ? entry.tcpState : TcpState.synReceived;
    if (kind === ConntrackKind.destroy) writer.delete(entry);
    else if ((entry.status & ConntrackStatus.seenReply) === 0) continue;
    else if (kind === ConntrackKind.new || state === TcpState.synReceived) writer.create(entry);
    else if (state === TcpState.established || state === TcpState.timeWait) writer.update(entry);
  }
  if (writer.count === 0) return;
  const message = Buffer.concat([heartbeat, writer.view()]);
  message.writeUInt32BE(writer.byteLength);
  writer.reset();
  for (const link of links) link.write(message);
}

function write(operations: Uint8Array): void {
  for (reader.reset(operations); reader.next(); ) {
    const { kind, fields } = reader;
    if (kind === OperationKind.create) batch.create(fields);
    else if (kind === OperationKind.delete) batch.delete(fields);
    else batch.update(fields, fields.attributes & ~ConntrackAttribute.reply);
    if (batch.count === batchMax) flush();
  }
}

function flush(): void {
  commands.execute(batch);
  batch.reset();
}

function receive(link: TLSSocket): void {
  let rest: Buffer = Buffer.alloc(0);
  link.setNoDelay(true).on('data', (chunk: Buffer) => {
    rest = rest.length > 0 ? Buffer.concat([rest, chunk]) : chunk;
    while (rest.length >= headerBytes && rest.length >= headerBytes + rest.readUInt32BE()) {
      const end = headerBytes + rest.readUInt32BE();
      if (end === headerBytes) link.write(heartbeat);
      else write(rest.subarray(headerBytes, end));
      rest = rest.subarray(end);
    }
    flush();
  });
}

// A standby listens too, so its kernel builds an event for each write.
new EventListener(
  { inline: true, paceMsMin: 1, paceMsMax: 1, ignorePortIds: [commands.portId] },
  {
    onBatch: send,
    onOverrun: () => console.error('Events were lost.'),
    onFailure: (error) => Promise.reject(error),
    metrics: null,
  },
);
createServer({ ca, cert, key, requestCert: true }, receive).listen(port);
if (links.length > 0) {
  setInterval(() => {
    for (const link of links) link.write(heartbeat);
  }, heartbeatMs);
}
