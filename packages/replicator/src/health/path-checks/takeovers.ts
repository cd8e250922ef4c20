import type { PathFinding } from './findings.ts';
import type { Neighbor, Network, Route, RoutingRule } from './network.ts';
import { NetworkIndex } from './network-index.ts';

/**
 * How a firewall got a part of a path.
 *
 * - `standby`: it had it as a standby.
 * - `role`: it arrived at a takeover, or left when the firewall became a standby.
 * - `later`: it arrived on the MASTER long after the takeover, so by hand.
 * - `unseen`: raftwalld did not observe how it arrived.
 * - `program`: a routing daemon, a lease or a tunnel provides it.
 * - `keepalived`: keepalived has added it.
 */
export type Origin = 'standby' | 'role' | 'later' | 'unseen' | 'program' | 'keepalived';

/** An interface, a route or an ip rule. Its name is the same on all firewalls, as far as that is possible. */
export interface Part {
  readonly name: string;
  readonly origin: Origin;
}

/** This firewall's record of a part. `proven`: it lacked the part before its last takeover, and traffic then flowed there. */
export type OwnOrigin = Origin | 'proven' | undefined;

/** One traffic group's record on a firewall's disk. */
export interface TakeoverRecord {
  /** The last kernel under which it was MASTER. */
  readonly ledIn: string | null;
  readonly origins: readonly (readonly [name: string, origin: Origin])[];
  readonly proven: readonly string[];
  /** The longest time from a takeover until traffic flowed on a path that came with the role. Absent if none has yet. */
  readonly arrivedAfterMs?: number;
}

export interface TakeoverStore {
  /** As the previous run has left it; null if it is missing or damaged. */
  readonly record: TakeoverRecord | null;
  write(record: TakeoverRecord): void;
}

/** A path that a standby lacks or cannot test, and that traffic would prove. */
export interface Gap {
  readonly names: readonly string[];
  readonly link: string;
  /** null if any host on the interface will do. */
  readonly network: string | null;
  /** The standby has the interface, and only must not probe there. */
  readonly isPresent?: boolean;
  /** Asks the kernel whether it routes the path now. */
  readonly hasRoute?: () => boolean;
}

/** A part that arrives within this time after a takeover has the origin `role`. */
const arrivalMs = 60_000;
/** A part that disappears within this time after the state BACKUP has begun counts as removed by a notify script. */
const removalMs = 1_000;
/** How long a former MASTER may keep a part before it counts as `standby`. A routing daemon waits for its hold time. */
const lingerMs = { usual: 60_000, daemon: 300_000 } as const;
const readPeriodMs = 60_000;
const namesMax = 8_192;
const daemonPrefix = 'daemon';

export const partName = {
  link: (name: string): string => `link ${name}`,
  /** The neighbors beyond a tunnel may reply only to the MASTER. */
  replies: (link: string): string => `replies ${link}`,
  /** All routes of a routing daemon through the same gateways are one part, because there may be a million. */
  route: ({ origin, table, network, hops }: Route): string => {
    const gateways = hops.slice(0, 4).map((it) => it.gateway ?? 'on-link');
    const destination = origin === 'dynamic' ? daemonPrefix : `route ${network}`;
    return `${destination} table ${table} via ${gateways.sort()}`;
  },
  rule: ({ table, from, to, ipProtocol, portRanges, mark }: RoutingRule): string =>
    `rule ${from} ${to} ${ipProtocol} ${portRanges} ${mark} table ${table}`,
};

/**
 * The state of a part that sessions use, and that a standby lacks or cannot test. It is a pure function.
 *
 * @param theirs how the MASTER got it
 * @param isConfWhole the standby has read all of its keepalived.conf, which does not declare the part
 */
export function stateOfGap(
  own: OwnOrigin,
  theirs: Origin,
  isConfWhole: boolean,
): PathFinding['state'] | 'works' {
  if (theirs === 'keepalived') return isConfWhole ? 'fails' : 'untested';
  if (own === 'standby') return 'fails';
  if (own === 'proven') return 'works';
  if (own === 'role') return 'untested';
  return theirs === 'standby' || theirs === 'later' ? 'fails' : 'untested';
}

function isMissing({ isPresent }: Gap): boolean {
  return isPresent !== true;
}

export interface TakeoversDependencies {
  readonly network: Pick<Network, 'links' | 'readTables'>;
  readonly store: TakeoverStore;
  readonly kernel: string;
  /** A release without the record has run under this kernel, and may have been MASTER. */
  readonly hasRunBefore: boolean;
  readonly onError: (error: unknown) => void;
}

/** `backup`: keepalived has entered the state BACKUP, and runs a script for it. `other`: any other standby. */
type Role = 'master' | 'backup' | 'other';

/** The parts that a firewall has at one time. */
interface Inventory {
  readonly names: Set<string>;
  readonly isWhole: boolean;
}

/** Remembers what this firewall has as a standby, what arrives when it takes over, and whether traffic then flows. */
export class Takeovers {
  /** When `advance` has work. */
  dueAtMs = 0;
  readonly #dependencies: TakeoversDependencies;
  readonly #origins: Map<string, Origin>;
  readonly #proven: Set<string>;
  #ledIn: string | null;
  #isChanged = false;
  #role: Role | null = null;
  #sinceMs = 0;
  /** The last inventory that was taken as a standby. */
  #inventory: Inventory | null = null;
  /** Whether `#inventory` is valid for the start of the current role, so that a part that has left since can be detected. */
  #isInventoryFresh = false;
  #hasVrrpRun = false;
  /** By name: since when it has had that part as a standby. */
  readonly #heldSinceMs = new Map<string, number>();
  /** The origin of a part that appears on the MASTER now. */
  #newcomer: Origin = 'unseen';
  /** The gaps from before the takeover that traffic has not proven yet. */
  #gaps: readonly Gap[] = [];
  /** Those of them that had no route when a host last answered. */
  readonly #unrouted = new WeakSet<Gap>();
  #arrivedAfterMs: number | undefined;
  #reads = 0;

  constructor(dependencies: TakeoversDependencies) {
    const { store, kernel, hasRunBefore } = dependencies;
    this.#dependencies = dependencies;
    this.#origins = new Map(store.record?.origins);
    this.#proven = new Set(store.record?.proven);
    this.#arrivedAfterMs = store.record?.arrivedAfterMs;
    this.#ledIn = store.record?.ledIn ?? (store.record === null && hasRunBefore ? kernel : null);
  }

  /** @param gaps returns the paths that this firewall lacks or cannot test as a standby now */
  setRole(role: Role, gaps: () => readonly Gap[], nowMs: number): void {
    if (role === this.#role) return;
    // A script may be faster than the first read. At keepalived's start, the inventory from before will do.
    this.#isInventoryFresh = role === 'backup' && !this.#hasVrrpRun;
    this.#hasVrrpRun ||= role !== 'other';
    if (role === 'master') this.#takeOver(gaps());
    this.#role = role;
    this.#sinceMs = nowMs;
    this.#reads += 1;
    this.dueAtMs = role === 'master' ? nowMs + arrivalMs : nowMs;
  }

  advance(nowMs: number): void {
    if (nowMs < this.dueAtMs) return;
    const isEarly = this.#role === 'backup' && nowMs < this.#sinceMs + removalMs;
    if (this.#role === 'master') this.dueAtMs = Number.POSITIVE_INFINITY;
    else this.dueAtMs = isEarly ? this.#sinceMs + removalMs : nowMs + readPeriodMs;
    this.#read(nowMs).catch(this.#dependencies.onError);
  }

  /** The recorded origin of a part that this firewall lacks. */
  ownOrigin(name: string): OwnOrigin {
    const origin = this.#origins.get(name);
    return origin !== 'standby' && this.#proven.has(name) ? 'proven' : origin;
  }

  /** The origin of a part that this firewall has as MASTER. The first call for a new part records it. */
  originOf(name: string): Origin {
    if (!this.#origins.has(name) && this.#role === 'master') this.#mark(name, this.#newcomer);
    return this.#origins.get(name) ?? 'unseen';
  }

  /** Whether a standby may have that route only because it has been MASTER. The next MASTER may still get it. */
  isLeftover(route: Route): boolean {
    const origin = this.#origins.get(partName.route(route));
    return origin === 'role' || origin === 'unseen';
  }

  /** Records parts that are in use. The inventory alone is not enough: it may be incomplete, and lacks the `replies` parts. */
  notePresent(names: Iterable<string>, nowMs: number): void {
    for (const name of names) {
      if (this.#role === 'master') this.originOf(name);
      else this.#noteAsStandby(name, nowMs);
    }
  }

  /** The interfaces on which answered traffic would prove a path. */
  unprovenLinks(nowMs: number): string[] {
    const isOpen = this.#role === 'master' && nowMs < this.#sinceMs + arrivalMs;
    return isOpen ? this.#gaps.map((it) => it.link) : [];
  }

  /** The longest time that a path has needed after a takeover; 0 if none has arrived yet. */
  get arrivedAfterMs(): number {
    return this.#arrivedAfterMs ?? 0;
  }

  /** Whether a path that this MASTER lacked as a standby may still be on its way, as with a lease or a routing daemon. */
  isArriving(nowMs: number): boolean {
    const isEarly = nowMs < this.#sinceMs + arrivalMs;
    return this.#role === 'master' && isEarly && this.#gaps.some(isMissing);
  }

  /**
   * Marks the gaps as proven on whose interface and network one of these hosts has answered traffic.
   * The route must be there too: every neighbor lies in the network of a default route, and answers without it.
   */
  onAnswers(hosts: readonly Neighbor[], nowMs: number): void {
    for (const gap of this.#gapsAnsweredBy(hosts)) {
      if (gap.hasRoute?.() === false) this.#unrouted.add(gap);
      else this.#unrouted.delete(gap);
    }
    this.onLastAnswers(hosts, nowMs);
  }

  /** The same when the role has ended. A notify script may have removed the routes by then, so their last check counts. */
  onLastAnswers(hosts: readonly Neighbor[], nowMs: number): void {
    const proven = this.#gapsAnsweredBy(hosts).filter((it) => !this.#unrouted.has(it));
    this.#gaps = this.#gaps.filter((it) => !proven.includes(it));
    for (const name of proven.flatMap((it) => it.names)) this.#proven.add(name);
    if (proven.length > 0) this.#isChanged = true;
    if (proven.some(isMissing))
      this.#arrivedAfterMs = Math.max(this.#arrivedAfterMs ?? 0, Math.round(nowMs - this.#sinceMs));
  }

  /** Writes the record if it has changed. */
  save(): void {
    if (!this.#isChanged) return;
    this.#isChanged = false;
    const arrivedAfterMs = this.#arrivedAfterMs;
    this.#dependencies.store.write({
      ledIn: this.#ledIn,
      origins: [...this.#origins],
      proven: [...this.#proven],
      ...(arrivedAfterMs !== undefined && { arrivedAfterMs }),
    });
  }

  #gapsAnsweredBy(hosts: readonly Neighbor[]): Gap[] {
    if (this.#role !== 'master' || hosts.length === 0) return [];
    return this.#gaps.filter(({ link, network }) => {
      const index = new NetworkIndex(network === null ? [] : [[network, true]]);
      return hosts.some((it) => it.link === link && (!network || index.findText(it.address)));
    });
  }

  #takeOver(gaps: readonly Gap[]): void {
    const before = this.#inventory;
    // A daemon that starts as MASTER has taken nothing over.
    if (this.#role !== null) this.#proven.clear();
    for (const name of before?.names ?? [])
      if (!this.#origins.has(name)) this.#mark(name, 'unseen');
    for (const [name, origin] of before?.isWhole ? this.#origins : [])
      if (origin !== 'standby' && !before!.names.has(name)) this.#origins.delete(name);
    this.#newcomer = before?.isWhole ? 'role' : 'unseen';
    this.#gaps = gaps;
    this.#ledIn = this.#dependencies.kernel;
    this.#inventory = null;
    this.#heldSinceMs.clear();
    this.#isChanged = true;
  }

  async #read(nowMs: number): Promise<void> {
    const { network } = this.#dependencies;
    this.#reads += 1;
    const read = this.#reads;
    const links = network.links().filter((it) => it.isUp);
    const { routes, rules, isPartial } = await network.readTables();
    // The role has changed meanwhile.
    if (read !== this.#reads) return;
    const names = new Set([
      ...links.map((it) => partName.link(it.name)),
      ...rules.map(partName.rule),
      ...routes.map(partName.route),
    ]);
    const inventory = { names, isWhole: !isPartial };
    if (this.#role === 'master') {
      this.notePresent(names, nowMs);
      this.#newcomer = isPartial ? 'unseen' : 'later';
    } else this.#noteInventory(inventory, nowMs);
    this.save();
  }

  #noteInventory(inventory: Inventory, nowMs: number): void {
    const before = this.#inventory;
    // The first inventory after a time as MASTER includes the parts that arrived during that time.
    for (const name of before === null ? inventory.names : [])
      if (!this.#origins.has(name)) this.#mark(name, this.#newcomer);
    const isAfterScripts = this.#role === 'backup' && this.#isInventoryFresh;
    const isSoon = nowMs < this.#sinceMs + 2 * removalMs;
    const gone = [...(before?.names ?? [])].filter((it) => !inventory.names.has(it));
    if (isAfterScripts && isSoon && inventory.isWhole)
      for (const name of gone) this.#mark(name, 'role');
    for (const name of gone) this.#heldSinceMs.delete(name);
    this.#inventory = inventory;
    this.#isInventoryFresh = true;
    this.notePresent(inventory.names, nowMs);
  }

  #noteAsStandby(name: string, nowMs: number): void {
    const origin = this.#origins.get(name);
    if (origin === 'standby') return;
    const hasLed = this.#ledIn === this.#dependencies.kernel;
    if (hasLed && origin === 'role') return;
    const sinceMs = this.#heldSinceMs.get(name) ?? nowMs;
    if (this.#heldSinceMs.size < namesMax) this.#heldSinceMs.set(name, sinceMs);
    const waitMs = name.startsWith(daemonPrefix) ? lingerMs.daemon : lingerMs.usual;
    if (!hasLed || nowMs - sinceMs >= waitMs) this.#mark(name, 'standby');
  }

  #mark(name: string, origin: Origin): void {
    this.#origins.delete(name);
    if (this.#origins.size >= namesMax) this.#origins.delete(this.#origins.keys().next().value!);
    this.#origins.set(name, origin);
    this.#isChanged = true;
  }
}
