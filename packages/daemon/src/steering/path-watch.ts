import { type AddressMonitor, AF_INET, AF_INET6, SetKeys, TrackingRules } from '@raftwall/netlink';
import { STEERING_TABLE } from '@raftwall/netlink/constants';
import { allBuckets, bucketCount, bucketOf, type PathFindings } from '@raftwall/replicator';
import { ipText } from '../config/ip.ts';
import type { SteeringOptions } from '../config/steering-options.ts';
import type { RulesetWatch } from '../rules/ruleset-watch.ts';
import { messageOf } from '../runtime/failure-text.ts';
import type { Logger } from '../runtime/logger.ts';
import { ExpectedTies, type PlaceOf } from './expected-ties.ts';
import type { IpFamily } from './nft-text.ts';
import { Finding, findingMs } from './watch-rules.ts';

export interface SteeringHost {
  readonly monitor: AddressMonitor;
  readonly ruleset: Pick<RulesetWatch, 'texts'>;
  readonly logger: Logger;
}

const families = [
  { name: 'ip', number: AF_INET, bytes: 4 },
  { name: 'ip6', number: AF_INET6, bytes: 16 },
] as const;
type Family = (typeof families)[number];

/** A client repeats its SYN after a second, and should find the path corrected. */
const pollMs = 250;
/** The routes may change without the rules. */
const expectMs = 5_000;
const tieSeconds = { expected: 30, found: 3_600 } as const;
/** So many found buckets show a rule for any host. Each further host would lose its first packet. */
const foundBucketsMax = bucketCount / 4;
const reportMs = 60_000;

/** Finds the paths whose two directions would reach different firewalls: in the operator's rules, and in the findings of the watch chains. */
export class PathWatch {
  /** The watch chains would turn connection tracking on for another family. */
  trackedFamilies: readonly IpFamily[] = [];
  readonly #host: SteeringHost;
  readonly #listed: readonly string[];
  readonly #keys = new SetKeys();
  readonly #tracking = families.map(({ number }) => new TrackingRules(number, undefined));
  readonly #expected: ExpectedTies;
  readonly #foundUntilMs: number[] = Array(bucketCount).fill(0);
  #expectedBuckets: ReadonlySet<number> = new Set();
  #expectedFrom: { readonly texts: unknown; readonly atMs: number } | null = null;
  #unsteered: { readonly text: string; readonly firstMs: number; readonly lastMs: number } | null =
    null;
  #refreshing: Promise<void> | null = null;
  #dueMs = 0;

  constructor({ inside, outside }: SteeringOptions, host: SteeringHost, placeOf: PlaceOf) {
    this.#host = host;
    this.#listed = [...inside, ...outside];
    this.#expected = new ExpectedTies(inside, placeOf);
  }

  /** Reads the operator's rules. If that fails, the last result stays. */
  refresh(): Promise<void> {
    this.#refreshing ??= this.#readRules()
      .catch((error) => this.#host.logger.debug(`Could not read the rules: ${messageOf(error)}`))
      .finally(() => {
        this.#refreshing = null;
      });
    return this.#refreshing;
  }

  /** @param isHome the ties bring the other direction of an unsteered flow to this firewall @throws {NetlinkError} */
  poll(isHome: boolean): PathFindings {
    const nowMs = performance.now();
    if (nowMs - (this.#unsteered?.lastMs ?? 0) > reportMs) this.#unsteered = null;
    if (nowMs >= this.#dueMs) {
      this.#dueMs = nowMs + pollMs;
      void this.refresh();
      for (const family of families.filter(({ name }) => this.trackedFamilies.includes(name))) {
        this.#readTies(family);
        const text = isHome ? undefined : this.#readUnsteered(family);
        if (text)
          this.#unsteered = { text, firstMs: this.#unsteered?.firstMs ?? nowMs, lastMs: nowMs };
      }
    }
    const { text = null, firstMs = 0, lastMs = 0 } = this.#unsteered ?? {};
    return {
      tieSeconds: this.#foundUntilMs.map((untilMs, at) =>
        Math.max((untilMs - nowMs) / 1000, this.#expectedBuckets.has(at) ? tieSeconds.expected : 0),
      ),
      // When the VIPs move, the home bucket follows a moment later.
      unsteered: lastMs - firstMs > 3 * findingMs ? text : null,
    };
  }

  async close(): Promise<void> {
    await this.#refreshing;
    for (const it of [this.#keys, ...this.#tracking]) it.close();
  }

  async #readRules(): Promise<void> {
    const isTracked = await Promise.all(this.#tracking.map((it) => it.exist()));
    this.trackedFamilies = families.filter((_, at) => isTracked[at]).map(({ name }) => name);
    const [{ texts }, atMs] = [this.#host.ruleset, performance.now()];
    if (this.#expectedFrom?.texts === texts && atMs - this.#expectedFrom.atMs < expectMs) return;
    this.#expectedFrom = { texts, atMs };
    const buckets = await this.#expected.find(texts);
    if (buckets.size > this.#expectedBuckets.size)
      this.#logTies(buckets.size, 'DNAT rules that apply to inside hosts');
    this.#expectedBuckets = buckets;
  }

  #readTies(family: Family): void {
    for (const address of this.#read(family, Finding.host, family.bytes))
      this.#tie([bucketOf(address)], `flows with ${ipText(address)}`);
    for (const vip of this.#read(family, Finding.vip, family.bytes))
      this.#tie(allBuckets, `output rules that drop untracked packets to ${ipText(vip)}`);
    for (const key of this.#read(family, Finding.path, 8))
      this.#tie(allBuckets, `flows from ${this.#nameAt(key, 0)} to ${this.#nameAt(key, 4)}`);
  }

  #tie(found: readonly number[], cause: string): void {
    const nowMs = performance.now();
    const isTied = (bucket: number): boolean =>
      this.#foundUntilMs[bucket]! > nowMs || this.#expectedBuckets.has(bucket);
    const isNew = !found.every(isTied);
    const unexpected = (): number => allBuckets.filter(isTied).length - this.#expectedBuckets.size;
    const buckets = isNew && unexpected() >= foundBucketsMax ? allBuckets : found;
    if (isNew) this.#logTies(buckets.length, cause);
    for (const it of buckets) this.#foundUntilMs[it] = nowMs + 1000 * tieSeconds.found;
  }

  #logTies(count: number, cause: string): void {
    this.#host.logger.info(
      `Tied ${count} of ${bucketCount} buckets to the home firewall, for ${cause}`,
    );
  }

  #readUnsteered(family: Family): string | undefined {
    const read = (set: string): { name: string; address: string }[] =>
      this.#read(family, set, 4 + family.bytes).map((key) => ({
        name: this.#nameAt(key, 0),
        address: ipText(key.subarray(4)),
      }));
    // Anybody can send a stray SYN-ACK to an address of the firewall.
    const replies = read(Finding.reply).filter(
      ({ address }) => !this.#host.monitor.current().some((it) => it.address === address),
    );
    const [found] = [...read(Finding.request), ...replies];
    if (found === undefined) return undefined;
    return this.#listed.includes(found.name)
      ? `on ${found.name} for ${found.address}, which is local but neither a VIP nor an address of all firewalls`
      : `on ${found.name}, which the section steering does not list`;
  }

  #read({ number }: Family, set: string, keyBytes: number): readonly Buffer[] {
    return this.#keys.read(number, [STEERING_TABLE, set], keyBytes);
  }

  #nameAt(key: Buffer, offset: number): string {
    const index = key.readUInt32LE(offset);
    return this.#host.monitor.links().find((it) => it.index === index)?.name ?? `#${index}`;
  }
}
