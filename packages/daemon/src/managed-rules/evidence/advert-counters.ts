import type { VrrpInstance } from '@raftwall/keepalived/conf';
import { DRILL_TABLE, NFPROTO_INET } from '@raftwall/netlink/constants';
import { countedElements, listLinks } from '@raftwall/netlink/internal';
import { removeCountingTable } from '../../kernel/counting-table.ts';
import { runTool } from '../../runtime/tool-output.ts';
import { block, setOf } from '../../steering/nft-text.ts';

export type Direction = 'received' | 'sent';

/** Before the operator's rules, or after them. */
export type Stage = 'before' | 'after';

const chains: readonly (readonly [hook: string, Stage, device: string])[] = [
  ['prerouting', 'before', 'iif'],
  ['input', 'after', 'iif'],
  ['output', 'before', 'oif'],
  ['postrouting', 'after', 'oif'],
];
const priorities: Readonly<Record<Stage, number>> = { before: -1_000_000, after: 1_000_000 };

/** Counts the adverts of these instances. The rules decide nothing. @throws {Error} If nft fails. */
export async function startCounting(instances: readonly VrrpInstance[]): Promise<void> {
  const links = listLinks();
  // With `use_vmac` or `use_ipvlan`, keepalived uses an interface on top of the named one.
  const indexesOf = ({ device }: VrrpInstance): number[] =>
    links
      .filter((it) => it.name === device || /^(?:mac|ip)vlan$/.test(it.kind))
      .map((it) => it.index);
  const rulesOf = (stage: Stage, key: string): string[] =>
    instances.flatMap((instance, at) => {
      const indexes = indexesOf(instance);
      const onDevice = instance.device && indexes.length > 0 ? `${key} ${setOf(indexes)}` : '';
      return matchesOf(instance).map(
        (it) => `${it} ${onDevice} add @${stage}${at} { iif counter }`,
      );
    });
  const sets = instances.flatMap((_, at) => Object.keys(priorities).map((it) => `${it}${at}`));
  const table = block(`table inet ${DRILL_TABLE}`, [
    ...sets.map((it) => `set ${it} { typeof iif; size 256; flags dynamic; }`),
    ...chains.map(([hook, stage, key]) =>
      block(`chain at_${hook}`, [
        `type filter hook ${hook} priority ${priorities[stage]};`,
        'meta l4proto != { 51, 112 } accept',
        ...rulesOf(stage, key),
      ]),
    ),
  ]);
  await stopCounting();
  // The sets of an earlier change may be left.
  const flushes = sets.map((it) => `flush set inet ${DRILL_TABLE} ${it}`);
  const { error } = await runTool('nft', ['-f', '-'], { input: [table, ...flushes].join('\n') });
  if (error !== null) throw new Error(error);
}

export async function stopCounting(): Promise<void> {
  await removeCountingTable('inet');
}

/** @param at the instance's place in the list of `startCounting` */
export function advertCounts(at: number, stage: Stage): Record<Direction, number> {
  const counts = { received: 0, sent: 0 };
  // A packet of this machine has no incoming interface.
  for (const { key, packets } of countedElements(NFPROTO_INET, DRILL_TABLE, `${stage}${at}`))
    counts[key.readUInt32LE() === 0 ? 'sent' : 'received'] += packets;
  return counts;
}

/** The router id keeps the adverts of other routers out. With `auth_type AH`, a header of 24 bytes comes first. */
function matchesOf({ routerId, addresses }: VrrpInstance): string[] {
  const family = addresses[0]?.address.includes(':') ? 'ipv6' : 'ipv4';
  return [
    `meta nfproto ${family} meta l4proto 112 @th,8,8 ${routerId}`,
    ...(family === 'ipv4' ? [`ip protocol 51 @nh,160,8 112 @nh,360,8 ${routerId}`] : []),
  ];
}
