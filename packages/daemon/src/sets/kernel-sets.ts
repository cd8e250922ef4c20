import { Ipset, type KernelSet, NftSet, type SetFacts } from '@raftwall/netlink';
import { type SetFault, swapRisk } from '../health/sets/set-report.ts';

/** @param name from `setName` */
export function openSet(name: string): KernelSet {
  const [kind, family = '', table = '', set = ''] = name.split(' ');
  return kind === 'nft' ? new NftSet(family, table, set) : new Ipset(name.slice('ipset '.length));
}

export function faultOf(facts: SetFacts | null): SetFault | null {
  if (facts === null) return { code: 'set-missing', text: 'does not exist' };
  return facts.unsupported === null
    ? null
    : { code: 'set-unsupported', text: `cannot be copied safely: ${facts.unsupported}` };
}

/** A missing set may be created later. @returns warnings @throws {Error} If one cannot be copied. */
export function checkSets(names: readonly string[]): readonly string[] {
  return names.flatMap((name) => {
    const set = openSet(name);
    try {
      const facts = set.describe();
      const fault = faultOf(facts);
      if (fault?.code === 'set-unsupported') throw new Error(`sets: ${name} ${fault.text}`);
      if (fault) return `sets: ${name} ${fault.text}`;
      return facts?.isLockedByDump ? `sets: ${name} ${swapRisk}. Have scripts repeat it` : [];
    } finally {
      set.close();
    }
  });
}
