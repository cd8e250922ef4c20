import type { MessageWriter } from '../socket/message-writer.ts';
import { NLM_F_CREATE } from '../socket/netlink-protocol.ts';
import { writeFamilyHeader } from '../socket/nfnetlink.ts';
import { ConntrackKind } from './conntrack-cursor.ts';
import { writeChanges, writeKey } from './conntrack-encoder.ts';
import type { ConntrackFields } from './conntrack-entry.ts';
import { CtMessage, SUBSYSTEM_CTNETLINK } from './ctnetlink-protocol.ts';

/** Writes an event like the kernel's. Unlike a request, it has the reply tuple after NAT and the whole status. */
export function writeEvent(
  writer: MessageWriter,
  kind: ConntrackKind,
  entry: ConntrackFields,
): void {
  const message = kind === ConntrackKind.destroy ? CtMessage.delete : CtMessage.new;
  const flags = kind === ConntrackKind.new ? NLM_F_CREATE : 0;
  writer.begin((SUBSYSTEM_CTNETLINK << 8) | message, flags, 0);
  writeFamilyHeader(writer, entry.family, 0);
  writeKey(writer, entry, 'original');
  writeKey(writer, entry, 'reply');
  writeChanges(writer, entry, entry.attributes, entry.status, false);
  writer.end();
}
