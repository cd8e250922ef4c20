import type { ReplicationOptions } from '../src/base/options.ts';

const afterMs = 1_000;
/** A delayed flow is replicated 2 % late at most, and then looked up. */
const marginMs = 30;

/** Each applies to 16 host numbers, in the client networks of both groups. */
const modes = [
  { firstClient: 16, mode: 'delayed', waitMs: afterMs + marginMs },
  { firstClient: 48, mode: 'none', waitMs: Number.POSITIVE_INFINITY },
] as const;

export const lossyRules: ReplicationOptions['rules'] = modes.map(({ firstClient, mode }) => {
  const prefixes = [10, 11].map((network) => `192.168.${network}.${firstClient}/28`);
  return { match: { protocols: [], ports: [], prefixes, zones: [], marks: [] }, mode, afterMs };
});

/** How long these rules keep a client's new flow from the other firewalls. */
export function waitMsOf(client: number): number {
  return modes.find(({ firstClient }) => firstClient === (client & ~15))?.waitMs ?? 0;
}
