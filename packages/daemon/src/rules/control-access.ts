import { type ControlPacket, controlPackets } from './control-packets.ts';
import { canMatch, type LocalRule, localRulesOf, namesProtocol } from './local-rule.ts';
import type { RuleTable } from './rule-table.ts';

/**
 * How the input or output rules treat a control packet. Members exchange these numbers.
 *
 * - `partial`: only a rule that has other conditions, and does not name the protocol, can accept it.
 * - `named`: a rule for this protocol accepts it, perhaps only from some addresses.
 */
export const Access = { blocked: 0, partial: 1, open: 2, named: 3 } as const;

/** By the name of an interface. A final `*` is a wildcard. */
export type InterfaceAccess = Readonly<Record<string, number>>;

/** By `accessKey`. Packets that are `open` on all interfaces are left out. */
export type ControlAccess = Readonly<Record<string, InterfaceAccess>>;

export const localHooks = ['input', 'output'] as const;
type Hook = (typeof localHooks)[number];

interface LocalTable {
  /** The IP versions that it filters. */
  readonly versions: readonly number[];
  /** Of the chains on one hook. */
  readonly policies: ReadonlyMap<string, number>;
  readonly chains: ReadonlyMap<string, readonly LocalRule[]>;
}

const interfacesMax = 256;

export function accessKey(hook: Hook, packet: ControlPacket): string {
  return `${hook} ${packet.name}`;
}

/** The longest name that matches decides. */
export function accessOn(access: InterfaceAccess, device: string): number {
  if (Object.hasOwn(access, device)) return access[device]!;
  for (let length = device.length; length >= 0; length -= 1) {
    const found = access[`${device.slice(0, length)}*`];
    if (found !== undefined) return found;
  }
  return Access.open;
}

/** Follows each control packet through the input and output chains. It yields after each rule. */
export function* controlAccess(
  tables: ReadonlyMap<string, RuleTable>,
  isIgnored: (text: string) => boolean,
): Generator<void, ControlAccess> {
  const all: Record<string, InterfaceAccess> = {};
  for (const hook of localHooks) {
    const local: LocalTable[] = [];
    for (const [name, table] of tables) local.push(yield* localTable(name, table, hook, isIgnored));
    for (const packet of controlPackets.filter(({ protocol }) => !isIgnored(protocol))) {
      const access = yield* interfaceAccess(local, packet);
      if (Object.keys(access).length > 0) all[accessKey(hook, packet)] = access;
    }
  }
  return all;
}

function* localTable(
  name: string,
  table: RuleTable,
  hook: Hook,
  isIgnored: (line: string) => boolean,
): Generator<void, LocalTable> {
  const policies = new Map<string, number>();
  for (const [id, { hook: kind, head }] of table.chains) {
    if (kind !== 'local' || (head?.match(/ hook (\w+)/)?.[1] ?? id.toLowerCase()) !== hook)
      continue;
    const drops = head !== null && /(?:policy drop;| DROP)$/.test(head) && !isIgnored(head);
    policies.set(id, drops ? Access.blocked : Access.open);
  }
  const chains = new Map<string, LocalRule[]>([...policies.keys()].map((it) => [it, []]));
  for (const [id, rules] of chains) {
    let isNested = false;
    for (const rule of table.chains.get(id)?.rules ?? []) {
      yield;
      // The lines do not show where an anonymous chain ends.
      isNested ||= rule.line.endsWith(' {');
      for (const it of localRulesOf(rule)) {
        const rest = isNested ? `${it.rest} nested` : it.rest;
        // A ban of some addresses does not block a protocol.
        if ((it.verdict === 'drop' && rest !== '') || isIgnored(rule.line)) continue;
        rules.push({ ...it, rest });
        if (!chains.has(it.target)) chains.set(it.target, []);
      }
    }
  }
  const version = /^(?:nft )?ip6/.test(name) ? 6 : 4;
  return { versions: name.startsWith('nft inet ') ? [4, 6] : [version], policies, chains };
}

function* interfaceAccess(
  all: readonly LocalTable[],
  packet: ControlPacket,
): Generator<void, InterfaceAccess> {
  const tables: LocalTable[] = [];
  const devices = new Set(['*']);
  for (const table of all.filter(({ versions }) => versions.includes(packet.version))) {
    tables.push({ ...table, chains: yield* rulesFor(packet, table, devices) });
  }
  const access: Record<string, number> = {};
  // A wildcard is sorted before the names that it matches.
  for (const device of [...devices].sort().slice(0, interfacesMax)) {
    const results: number[] = [Access.open];
    for (const { policies, chains } of tables) {
      const walk = { chains, packet, device, known: new Map<string, number>() };
      for (const [chain, policy] of policies) results.push(yield* chainAccess(walk, chain, policy));
    }
    const worst = Math.min(...results);
    const result = worst < Access.open ? worst : Math.max(...results);
    if (result !== accessOn(access, device)) access[device] = result;
  }
  return access;
}

/** The rules that can match the packet. @param devices gets the interfaces that they name */
function* rulesFor(
  packet: ControlPacket,
  table: LocalTable,
  devices: Set<string>,
): Generator<void, LocalTable['chains']> {
  const chains = new Map<string, LocalRule[]>();
  for (const [name, rules] of table.chains) {
    chains.set(name, []);
    for (const rule of rules) {
      yield;
      if (!canMatch(rule, packet)) continue;
      chains.get(name)!.push(rule);
      const names = rule.conditions.flatMap((it) => (it.field === 'interface' ? it.values : []));
      for (const it of names) devices.add(it.replace(/\+$/, '*'));
    }
  }
  return chains;
}

interface Walk {
  readonly chains: LocalTable['chains'];
  readonly packet: ControlPacket;
  readonly device: string;
  readonly known: Map<string, number>;
}

/** It goes backwards, so the result of the later rules is known at each rule. @param onReturn the result if the chain has no verdict */
function* chainAccess(walk: Walk, chain: string, onReturn: number): Generator<void, number> {
  const key = `${chain} ${onReturn}`;
  if (walk.known.has(key)) return walk.known.get(key)!;
  walk.known.set(key, onReturn);
  let later = onReturn;
  for (const rule of walk.chains.get(chain)?.toReversed() ?? []) {
    yield;
    if (!appliesOn(rule, walk.device)) continue;
    const { verdict, target } = rule;
    const taken: number =
      verdict === 'jump' || verdict === 'goto'
        ? yield* chainAccess(walk, target, verdict === 'jump' ? later : onReturn)
        : { accept: Access.open, drop: Access.blocked, return: onReturn }[verdict];
    const admits = verdict === 'accept' || taken > later;
    if (taken === Access.named || (admits && namesProtocol(rule, walk.packet)))
      later = Access.named;
    else later = rule.rest === '' ? taken : Math.max(later, Math.min(taken, Access.partial));
  }
  walk.known.set(key, later);
  return later;
}

function appliesOn({ conditions }: LocalRule, device: string): boolean {
  const matches = (name: string): boolean =>
    /[+*]$/.test(name) ? device.startsWith(name.slice(0, -1)) : name === device;
  return conditions.every(
    (it) => it.field !== 'interface' || it.values.some(matches) !== it.isNegated,
  );
}
