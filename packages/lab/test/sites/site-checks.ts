import { join } from 'node:path';
import { expect } from 'vitest';
import {
  type Arrivals,
  type ArrivalsReport,
  type Cluster,
  CommandFailedError,
  type Firewall,
  plan,
  seedFlows,
  waitFor,
} from '../../src/index.ts';
import { activeNodeLeads } from '../support/leadership.ts';
import { ProtocolFlows } from '../support/protocol-flows.ts';
import { loadRules, type SiteState } from './described-cluster.ts';
import { ARRIVAL_PORTS, SERVER_PORT, type Session, sessionsOf } from './description.ts';

/** Flows that begin during an outage beside the sessions: their resync takes longer than VRRP needs to preempt. */
const OUTAGE_FLOWS = 40_000;
/** In `async`, a crash may lose a connection that is younger than this. */
const REPLICATION_MS = 100;
/** In `async`, a VIP that moves between a handshake and its first answer is faster than the flow. The connection is then reset, or stays silent behind a SYN proxy. */
const OVERTAKEN_MAX = 2;
/** The VIPs move one by one, and keepalived reports its state after that. */
const MOVE_MS = 250;
const RAFTWALL = join(import.meta.dirname, '../../../cli/bin/raftwall');

/** The steps and checks that every site of the catalogue goes through. */
export class SiteChecks {
  readonly #cluster: Cluster;
  readonly #state: SiteState;
  readonly #sessions: readonly Session[];
  #flows: ProtocolFlows | null = null;

  constructor(cluster: Cluster, state: SiteState) {
    this.#cluster = cluster;
    this.#state = state;
    this.#sessions = sessionsOf(state.site);
  }

  /** Starts the daemons so that fw1 is active, and then the sessions. */
  async start(): Promise<void> {
    const { site } = this.#state;
    const [first, ...others] = this.#cluster.firewalls as [Firewall, ...Firewall[]];
    for (const { raftwall, namespace } of this.#cluster.firewalls) raftwall.start(namespace);
    // In the order of the systemd units. A daemon that first starts on a MASTER takes the addresses of scripts for fixed ones.
    await waitFor(`${first.id} is up`, () => first.raftwall.status());
    first.keepalived.start(first.namespace);
    await this.settled();
    for (const { keepalived, namespace } of others) keepalived.start(namespace);
    await Promise.all(others.map(({ keepalived }) => keepalived.waitForState('BACKUP')));
    if (site.reloadAdds.length > 0) await this.#addVips();
    if (site.event === 'outage') return this.#openDuringOutage();
    await this.#open();
  }

  /** Waits until all firewalls with power are ready, and agree that the only MASTER is active. @returns that one */
  settled(wanted?: Firewall): Promise<Firewall> {
    return waitFor(`${wanted?.id ?? 'one firewall'} is active, and all are ready`, async () => {
      const { powered } = this.#cluster;
      const all = await Promise.all(powered.map(({ raftwall }) => raftwall.status()));
      const masters = powered.filter((_, at) => all[at]!.vrrp?.state === 'MASTER');
      const [master] = masters;
      const isAgreed = all.every(({ ready, active }) => ready && active === master?.id);
      // Coverage is reported after the active node's first resync.
      const isCounted = all.every(({ coverage }) => coverage !== null);
      if (masters.length === 1 && isAgreed && isCounted && master === (wanted ?? master)) {
        await master!.namespace.exec('sh', ['-e'], { input: this.#state.site.masterIsUp });
        return master!;
      }
      throw new Error(
        all.map((it) => `${it.node} ${it.vrrp?.state} ${it.notReadyReason}`).join('; '),
      );
    });
  }

  /** Every session is answered, but for those that the site declares as lost. */
  async expectSessions(): Promise<void> {
    await this.#flows!.send('all');
    await this.#flows!.goOn(this.#sessions.filter(({ lost }) => lost).map(({ label }) => label));
    await this.#flows!.send('busy');
  }

  /** When the sessions go idle, each connection has the established timeout, and not one of the kernel's five-minute ones. */
  async expectIdleTimeouts({ namespace }: Firewall): Promise<void> {
    await this.#flows!.send('none');
    const short = async () => {
      const filter = `-L -p tcp --state ESTABLISHED --dport ${SERVER_PORT}`.split(' ');
      const lines = (await namespace.exec('conntrack', filter)).split('\n');
      return lines.filter((line) => line !== '' && Number(line.split(/\s+/)[2]) <= 300);
    };
    await expect.poll(short, { timeout: 10_000 }).toEqual([]);
  }

  /** `doctor`, `verify` and `explain` name exactly the sessions that the site declares as lost, with its reasons. */
  async expectChecksTellTheTruth(active: Firewall): Promise<void> {
    const { doctorFinds } = this.#state.site;
    const lost = this.#sessions.filter((session) => session.lost);
    const reasons = [...new Set(lost.map((session) => session.lost))].sort();
    const files = ['raftwall.yaml', 'keepalived.conf'].map((it) =>
      join(active.directory, 'run', it),
    );
    // The rules have just been replaced, one firewall at a time. `doctor` has them compared at once, so it runs first.
    const doctor = await json(active, 'doctor', '--config', files[0]!, '--keepalived', files[1]!);
    await activeNodeLeads(() => active.raftwall.status());
    const [verify, explain] = await Promise.all([
      json(active, 'verify'),
      json(active, 'explain', '--src', this.#sessions[0]!.source, '--limit', '250'),
    ]);
    const relevant =
      /^(coverage|daemon|cluster)\.|^members\.(config|ruleset)|^ruleset\.(snat-own|nat-ignored)/;
    const troubles = doctor.findings.filter(
      ({ check, severity }) =>
        severity === 'error' ||
        (['warning', 'error'].includes(severity) &&
          (relevant.test(check) || doctorFinds.includes(check))),
    );
    const checks = [...new Set(troubles.map(({ check }) => check))];
    if (lost.length === 0) expect(checks, JSON.stringify(troubles)).toEqual(doctorFinds);
    else expect(checks).toContain('coverage.flows');
    if (lost.length + doctorFinds.length === 0) {
      await expect
        .poll(async () => (await active.raftwall.status()).health, { timeout: 500 })
        .toMatchObject({ problems: [], sessionsSafe: true });
    }
    expect(verify).toMatchObject({ equal: true });
    const { classes, forwarded, replicated } = verify.coverage;
    expect([...new Set(classes.map(({ reason }) => reason))].sort()).toEqual(reasons);
    expect(forwarded - replicated).toBe(lost.length);
    const doomed = explain.flows.filter((it) => !it.survives && !isEndedArrival(it));
    expect(doomed.map(({ reason }) => reason).sort(), JSON.stringify(doomed)).toEqual(
      lost.map((it) => it.lost).sort(),
    );
  }

  /** For the checks after the failovers, in which the lost sessions' entries are gone or stale. */
  async expectVerified(active: Firewall): Promise<void> {
    await expect.poll(() => json(active, 'verify')).toMatchObject({ equal: true });
  }

  get losesSessions(): boolean {
    return this.#sessions.some(({ lost }) => lost);
  }

  /** Connections keep opening on the paths of the site's TCP sessions; on the default path if it has none. */
  keepOpening(): Promise<Arrivals> {
    const paths = this.#sessions.filter(({ kind }) => kind === 'tcp');
    const targets = ARRIVAL_PORTS.map((port, at) => {
      const path = paths[at % paths.length];
      return {
        port,
        host: path?.destination ?? plan.hostB,
        localAddress: path?.source ?? plan.hostA,
      };
    });
    return this.#cluster.keepOpening({ targets, perSecond: 10 });
  }

  /** None is dead, except those that the crash or a move overtook. A site that declares its TCP sessions as lost must lose these too. */
  expectArrivals(
    { dead }: ArrivalsReport,
    crash: { fromMs: number; toMs: number },
    log: string,
  ): void {
    const lost = dead.filter(
      ({ establishedAtMs: atMs }) => atMs! < crash.fromMs - REPLICATION_MS || atMs! > crash.toMs,
    );
    if (this.#sessions.some((it) => it.kind === 'tcp' && it.lost)) expect(lost).not.toEqual([]);
    else {
      const changes = log.matchAll(/"time":"(.+?)".*(has the VIP|The VRRP state is)/g);
      const movesAtMs = [...changes].map(([, time]) => Date.parse(time));
      const isAtMove = (atMs) => movesAtMs.some((it) => Math.abs(it - atMs) < MOVE_MS);
      const overtaken = lost.filter((it) => !it.wasAnswered && isAtMove(it.establishedAtMs));
      expect(lost, `dead: ${JSON.stringify({ crash, lost })}`).toEqual(
        overtaken.slice(0, OVERTAKEN_MAX),
      );
    }
  }

  async #open(): Promise<void> {
    this.#flows = await ProtocolFlows.open(
      this.#cluster.hosts,
      SERVER_PORT,
      this.#sessions,
      this.#state.site.servers,
    );
    await this.#flows.send('busy');
    this.#state.admitsNewFlows = false;
    // With `flush ruleset`, as a reload of nftables does it.
    await Promise.all(this.#cluster.powered.map((it) => loadRules(this.#state, it)));
  }

  async #addVips(): Promise<void> {
    this.#state.vips = [...this.#state.vips, ...this.#state.site.reloadAdds];
    for (const { keepalived } of this.#cluster.firewalls) {
      keepalived.configure();
      await keepalived.reload();
    }
  }

  /** Only the last firewall has power while the sessions begin. Then the first one boots. */
  async #openDuringOutage(): Promise<void> {
    const survivor = this.#cluster.firewalls.at(-1)!;
    const others = this.#cluster.firewalls.slice(0, -1);
    await Promise.all(others.map((firewall) => firewall.powerLoss()));
    await survivor.keepalived.waitForState('MASTER');
    await this.#open();
    await seedFlows(survivor.namespace, {
      count: OUTAGE_FLOWS,
      directory: this.#cluster.directory,
    });
    for (const firewall of others) {
      await boot(firewall);
      await this.settled(others[0]);
    }
  }

  async restartDaemons({ keepalived, raftwall, namespace }: Firewall): Promise<void> {
    await this.expectVerified(await this.settled());
    await Promise.all([keepalived.stop(), raftwall.stop()]);
    raftwall.start(namespace);
    keepalived.start(namespace);
    await this.settled();
  }
}

/** The entry of a new connection that never opened, or was reset. `expectArrivals` judges whether it may have been. */
function isEndedArrival({ reason, flow }): boolean {
  return ['unreplied', 'closed'].includes(reason) && ARRIVAL_PORTS.includes(flow.original.dport);
}

export async function boot(firewall: Firewall): Promise<void> {
  await firewall.powerOn({ keepsMac: true });
  firewall.startRaftwall();
  firewall.startKeepalived();
}

/** `doctor` and `verify` exit 1 when they find something, and print it all the same. */
async function json({ raftwall, namespace }: Firewall, ...args: string[]) {
  const all = ['--socket', raftwall.socket, ...args, '--json'];
  const text = await namespace.exec(RAFTWALL, all).catch((error) => {
    if (error instanceof CommandFailedError && error.stdout !== '') return error.stdout;
    throw error;
  });
  return JSON.parse(text);
}
