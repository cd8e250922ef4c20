import { writeSync } from 'node:fs';
import {
  clientHostOf,
  clientPortOf,
  type Step,
  scripts,
  sessionServersOffset,
  sides,
} from './packet-plan.ts';

/** Descriptors of the tun devices. */
export type Devices = Readonly<Record<keyof typeof sides, number>>;

export type PacketWriter = (flow: number, serverPort: number, step: Step) => void;

const [clients, servers] = [wordOf(sides.clients.prefix), wordOf(sides.servers.prefix)];

export function wordOf(address: string): number {
  return Buffer.from(address.split(/[./]/).map(Number)).readUInt32BE();
}

/** No two flows have the same client port and server, so SNAT keeps the port. Only the IP header has a checksum. */
export function packetWriter(devices: Devices, natTo: string): PacketWriter {
  const natAddress = wordOf(natTo);
  const packet = Buffer.alloc(40);
  return (flow, serverPort, step) => {
    const { isReply, flags, sequence = 0, acknowledged = 0 } = step;
    const [client, clientPort] = [clients + clientHostOf(flow), clientPortOf(flow)];
    const offset = serverPort === scripts.session.port ? sessionServersOffset : 0;
    const server = servers + offset + 1 + (flow % 4_093);
    packet.fill(0);
    packet.writeUInt32BE(0x45000000 + packet.length, 0);
    packet.set([64, flags === undefined ? 17 : 6], 8);
    packet.writeUInt32BE(isReply ? server : client, 12);
    packet.writeUInt32BE(isReply ? natAddress : server, 16);
    packet.writeUInt16BE(isReply ? serverPort : clientPort, 20);
    packet.writeUInt16BE(isReply ? clientPort : serverPort, 22);
    if (flags === undefined) packet.writeUInt16BE(packet.length - 20, 24);
    else {
      packet.writeUInt32BE(sequence, 24);
      packet.writeUInt32BE(acknowledged, 28);
      packet.set([0x50, flags, 0xff, 0xff], 32);
    }
    let sum = 0;
    for (let at = 0; at < 20; at += 2) sum += packet.readUInt16BE(at);
    packet.writeUInt16BE(0xffff - (sum % 0xffff), 10);
    writeSync(isReply ? devices.servers : devices.clients, packet);
  };
}
