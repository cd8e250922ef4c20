import { existsSync, readFileSync } from 'node:fs';
import { isDeepStrictEqual } from 'node:util';
import { listLinks, readNextHops, readRoutes, readRules } from '@raftwall/netlink/internal';
import type { Tables } from '../../rules/rule-lines.ts';
import { type SourceNatRule, sourceNatOf } from '../../setup/source-nat.ts';
import type { InterfaceNames } from './interface-names.ts';
import {
  exposedRoutes,
  hasSeveralTargets,
  ROUTE_PREFIX,
  type Route,
  type RoutingRule,
  SEED,
} from './multipath-nat.ts';
import type { Texts } from './profile.ts';

const pollMs = 4_000;
/** A dump times out while a driver resets a link, which is no reason for an alarm. */
const failuresMax = 3;
const routesMax = 16;
const mainTable = 254;
/** Only this policy reads the sysctl with the fields. */
const customPolicy = '3';
const lastingMark = /\bmark set (?:ct mark|jhash .* seed )|--restore-mark|-j HMARK/;

/** Keeps `Profile.multipath` current. It reads nothing unless the rules have several NAT addresses. One call at a time. */
export class MultipathWatch {
  current: Texts = {};
  #nat: readonly SourceNatRule[] = [];
  #keepsMarks = false;
  #dueMs = 0;
  #failures = 0;

  /** @param facts `Profile.nat`. It yields after each line. */
  *onRules(tables: Tables, facts: Texts): Generator<void, void> {
    const nat = sourceNatOf(facts)?.rules ?? [];
    this.#nat = hasSeveralTargets(nat) ? nat : [];
    this.#keepsMarks = false;
    this.#dueMs = 0;
    for (const line of this.#nat.length > 0 ? [...tables.values()].flat() : []) {
      this.#keepsMarks ||= lastingMark.test(line);
      yield;
    }
  }

  /** @param places As in `OwnInterfaces`. @returns whether `current` has changed */
  async check(names: InterfaceNames, places: Texts, isUrgent: boolean): Promise<boolean> {
    if (!isUrgent && performance.now() < this.#dueMs) return false;
    const before = this.current;
    try {
      this.current = this.#nat.length === 0 ? {} : await this.#read(names, places);
      this.#failures = 0;
    } catch (error) {
      this.#failures += 1;
      if (this.#failures > failuresMax) throw error;
    }
    this.#dueMs = performance.now() + pollMs;
    return !isDeepStrictEqual(before, this.current);
  }

  /** A standby may get the route only as MASTER, so it offers its sysctls in any case. */
  async #read(names: InterfaceNames, places: Texts): Promise<Texts> {
    const routes = await routesIfMultipath(names);
    const exposed = exposedRoutes({
      routes,
      rules: routes.length === 0 ? [] : await generalRules(),
      nat: this.#nat,
      places: new Map(Object.entries(places).map(([name, it]) => [names.of(name), it.split(' ')])),
      keepsMarks: this.#keepsMarks,
    });
    return { ...hashSysctls(), ...Object.fromEntries(exposed.slice(0, routesMax).map(entryOf)) };
  }
}

/** The hash picks a next hop by its position and its weight. */
function entryOf({ network, table, hops }: Route): [string, string] {
  const texts = hops.map(({ link, gateway, weight }) =>
    [gateway && `via ${gateway}`, `dev ${link} weight ${weight}`].filter(Boolean).join(' '),
  );
  const place = table === mainTable ? '' : ` in table ${table}`;
  return [`${ROUTE_PREFIX}to ${network}${place}`, texts.join(', ')];
}

/** All routes; none if each has one next hop. */
async function routesIfMultipath(names: InterfaceNames): Promise<Route[]> {
  const { entries } = await readRoutes();
  const objects = entries.some(({ nextHopId }) => nextHopId !== 0) ? await readNextHops() : null;
  const routes = entries.map((it) => ({ ...it, hops: objects?.get(it.nextHopId) ?? it.hops }));
  if (routes.every(({ hops }) => hops.length < 2)) return [];
  const links = new Map(listLinks().map(({ index, name }) => [index, names.of(name)]));
  return routes.map(({ network, table, hops }) => ({
    network,
    table,
    hops: hops.map(({ interfaceIndex, gateway, weight = 1 }) => ({
      link: links.get(interfaceIndex) ?? '',
      gateway,
      weight,
    })),
  }));
}

async function generalRules(): Promise<RoutingRule[]> {
  const { entries } = await readRules();
  return entries
    .filter((it) => it.to.endsWith('/0') && it.ipProtocol === 0 && it.portRanges.length === 0)
    .map(({ from, markMask, table }) => ({ from, hasMark: markMask !== 0, table }));
}

/** One that this kernel lacks is empty. The seed is used for IPv6 too. */
function hashSysctls(): Texts {
  const read = (name: string): string => {
    const file = `/proc/sys/${name.replaceAll('.', '/')}`;
    return existsSync(file) ? readFileSync(file, 'latin1').trim() : '';
  };
  const values: Record<string, string> = { [SEED]: read(SEED) };
  for (const version of [4, 6]) {
    const sysctl = `net.ipv${version}.fib_multipath_hash`;
    const policy = read(`${sysctl}_policy`);
    values[`${sysctl}_policy`] = policy;
    if (policy === customPolicy) values[`${sysctl}_fields`] = read(`${sysctl}_fields`);
  }
  return values;
}
