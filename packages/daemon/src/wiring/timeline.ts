import { randomUUID } from 'node:crypto';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import type {
  Admin,
  NodeStatus,
  PeerCalls,
  Replicator,
  Stamp,
  Witness,
} from '@raftwall/replicator';
import { type CertificateFile, dayOf } from '../config/certificate-terms.ts';
import type { DaemonConfig } from '../config/options.ts';
import { changedKeys } from '../config/reload-plan.ts';
import { eventsName } from '../config/state-names.ts';
import { writtenConfig } from '../config/written-config.ts';
import { digestOf } from '../health/compare/listing.ts';
import { bootOf } from '../host/boot.ts';
import type { Host } from '../host/host.ts';
import { messageOf } from '../runtime/failure-text.ts';
import type { Logger } from '../runtime/logger.ts';
import { EventSharing } from '../timeline/event-sharing.ts';
import { EventStore } from '../timeline/event-store.ts';
import { LinkEvents } from '../timeline/link-events.ts';
import { MemberEvents } from '../timeline/member-events.ts';
import { ProblemEvents } from '../timeline/problem-events.ts';
import { recordRuleChanges } from '../timeline/rule-events.ts';
import { RunEvents } from '../timeline/run-events.ts';
import { VERSION } from '../version.ts';

/** A disk that hangs delays the rest of the shutdown by so long. */
const closeMsMax = 2_000;

/** This node's event store, and everything that records to it. */
export class TimelineParts {
  readonly store: EventStore;
  readonly runs: RunEvents;
  readonly #config: () => DaemonConfig;
  readonly #problems: ProblemEvents;
  /** null until it has started. */
  #memberEvents: MemberEvents | null = null;
  #linkEvents: LinkEvents | null = null;
  #sharing: EventSharing | null = null;
  #isStopping = false;

  constructor(config: () => DaemonConfig, logger: Logger) {
    const { id, dataDir } = config().node;
    const directory = join(dataDir, eventsName);
    this.#config = config;
    this.store = new EventStore(id, directory, logger);
    this.runs = new RunEvents(this.store, directory);
    this.#problems = new ProblemEvents(this.store);
  }

  get #configDigest(): string {
    return digestOf(JSON.stringify(writtenConfig(this.#config())));
  }

  /** Call it when the data directory is locked, and before the member starts. @param onRules called for each change of the rules */
  async start(
    member: Replicator | Witness,
    host: Host | null,
    stamp: Stamp | null,
    onRules: () => void,
  ): Promise<void> {
    const aliveAtMs = (stamp?.saved ?? stamp?.synced)?.wallMs ?? 0;
    const boot = await bootOf(host);
    this.store.load(digestOf(boot || randomUUID()));
    this.#problems.abandon(aliveAtMs);
    await this.runs.start({ boot, version: VERSION, config: this.#configDigest }, aliveAtMs);
    this.#memberEvents = new MemberEvents(this.store, member);
    if (host === null) return;
    this.#linkEvents = new LinkEvents(this.store, host.addresses);
    const vips = (): string[] => (host.vrrp.vips() ?? []).map(({ address }) => address);
    recordRuleChanges(host.ruleset, vips, this.store, onRules);
  }

  share(calls: PeerCalls): void {
    this.#sharing = new EventSharing(this.store, calls);
  }

  check(status: NodeStatus, admin: Admin): void {
    this.store.checkClock();
    this.runs.check();
    this.#linkEvents?.check();
    const others = status.members.filter(({ id, reachable }) => reachable && id !== status.node);
    this.#sharing?.check(others.map(({ id }) => id));
    this.#memberEvents?.check(admin);
    if (!this.#isStopping)
      this.#problems.check(admin.board.alarms, status.health.problems, performance.now());
  }

  noteReload(before: DaemonConfig): void {
    const keys = changedKeys(before, this.#config()).join(', ');
    if (keys === '') return;
    const message = `${this.store.node} reloaded its configuration. Changed: ${keys}.`;
    this.store.add({ kind: 'settings', topic: 'reload', message, details: { keys } });
  }

  noteCertificate({ key, file }: CertificateFile, toMs: number): void {
    const what = key.endsWith('.ca') ? "The CA's certificate" : 'The certificate';
    const message = `${what} was renewed on ${this.store.node}. ${file} is now valid until ${dayOf(toMs)}.`;
    this.store.add({
      kind: 'settings',
      topic: key,
      message,
      details: { key, validUntil: dayOf(toMs) },
    });
  }

  /** @param failure null for a planned stop */
  noteStop(failure: unknown): void {
    if (this.#memberEvents === null || this.#isStopping) return;
    this.#isStopping = true;
    this.#problems.abandon(Date.now());
    this.runs.noteStop(this.#configDigest, failure === null ? null : messageOf(failure));
  }

  async close(): Promise<void> {
    this.#sharing?.stop();
    const closed = this.store.close().then(() => this.runs.end());
    await Promise.race([closed, sleep(closeMsMax, null, { ref: false })]);
  }
}
