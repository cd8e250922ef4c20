import { setTimeout as sleep } from 'node:timers/promises';
import { firewallAddresses } from '../address-plan.ts';
import type { Namespace } from '../namespace.ts';
import type { Fault } from './fault.ts';

/** Rules of iptables' raw table, where the wire ends: nothing behind it sees the packets.
 * @returns takes them out again */
export async function dropPackets(
  namespace: Namespace,
  rules: readonly string[],
): Promise<() => Promise<void>> {
  const change = async (verb: '-I' | '-D'): Promise<void> => {
    for (const rule of rules) {
      await namespace.exec('iptables', ['-w', '-t', 'raw', verb, ...rule.split(' '), '-j', 'DROP']);
    }
  };
  await change('-I');
  return () => change('-D');
}

function droppedPackets(name: string, title: string, rules: readonly string[]): Fault {
  return {
    name,
    title,
    control: 'same',
    async inject({ victim, outageMs }) {
      const restore = await dropPackets(victim.namespace, rules);
      return async () => {
        await sleep(outageMs);
        await restore();
      };
    },
  };
}

/** It is heard by the other members and hears none of them. */
export const deafMember: Fault = {
  ...droppedPackets('deaf-member', 'receives nothing from other members', ['PREROUTING -i eth2']),
  isOwnPart: true,
};

/** It hears the other members and is heard by none. */
export const muteMember: Fault = {
  ...droppedPackets('mute-member', 'sends nothing to other members', ['OUTPUT -o eth2']),
  isOwnPart: true,
};

/** Both have a quorum with the third, but neither has the other. */
export const cutPair: Fault = {
  name: 'cut-pair',
  title: 'is cut off from one member; the third reaches both',
  isOwnPart: true,
  async inject({ cluster, victim, outageMs }) {
    const other = cluster.firewalls.find((it) => it !== victim && it !== cluster.holder)!;
    const { members } = firewallAddresses(other.index);
    const restore = await dropPackets(victim.namespace, [
      `PREROUTING -s ${members}`,
      `OUTPUT -d ${members}`,
    ]);
    return async () => {
      await sleep(outageMs);
      await restore();
    };
  },
};

/** Two VRRP masters, or one too many, while the member link is whole. */
export const splitVrrp = droppedPackets('split-vrrp', 'VRRP is split; the member link works', [
  'PREROUTING -p 112',
  'OUTPUT -p 112',
]);
