import type { FlowView } from '@raftwall/admin-api/client';
import { endText } from '../common/format.ts';

/** What NAT makes of the ends: the new source, the new destination, or nothing. */
export function translationText({ original, reply }: FlowView): string {
  const source =
    reply.dst === original.src && reply.dport === original.sport
      ? []
      : [`from ${endText(reply.dst, reply.dport)}`];
  const destination =
    reply.src === original.dst && reply.sport === original.dport
      ? []
      : [`to ${endText(reply.src, reply.sport)}`];
  return [...source, ...destination].join(' ');
}
