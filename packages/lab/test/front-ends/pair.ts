import { once } from 'node:events';
import { setTimeout as delay } from 'node:timers/promises';
import { expect } from 'vitest';
import { run } from '../../src/command.ts';
import { type Cluster, plan, Traffic, waitFor } from '../../src/index.ts';
import { KEEPALIVED, Operator } from '../remedies/operator.ts';
import { keepalivedConf } from '../remedies/site.ts';
import { withMachines } from '../support/with-cluster.ts';

const SESSIONS = 20;
const soon = { timeout: 15_000, interval: 200 };

/** A firewall whose programs have their own /run, /var/log and /var/lib. */
export class Box extends Operator {
  #pid = '';

  async boot(): Promise<void> {
    this.write('run/.keep', '');
    const script =
      'for it in /run /var/log /var/lib; do mount -t tmpfs none $it; done; echo; exec sleep 900';
    const holder = this.namespace.spawn('unshare', ['--mount', 'sh', '-ec', script]);
    await once(holder.stdout!, 'data');
    this.#pid = `${holder.pid}`;
  }

  /** Runs in its root directory. */
  sh(script: string): Promise<string> {
    const args = [
      '--target',
      this.#pid,
      '--mount',
      '--net',
      'sh',
      '-ec',
      `cd ${this.root}; ${script}`,
    ];
    // Shorewall reads its environment as settings.
    return run('env', ['-i', `PATH=${process.env['PATH']}`, 'nsenter', ...args], {
      timeoutMs: 90_000,
    });
  }

  async health() {
    return (await this.client.status()).health!;
  }
}

/** Two firewalls that were set up by `init` and `join`, with sessions through fw1. */
export class Pair {
  readonly fw1: Box;
  readonly fw2: Box;
  readonly #cluster: Cluster;
  #traffic!: Traffic;

  constructor(cluster: Cluster) {
    this.#cluster = cluster;
    this.fw1 = new Box(cluster, 1);
    this.fw2 = new Box(cluster, 2);
  }

  onBoth<T>(work: (box: Box) => Promise<T>): Promise<T[]> {
    return Promise.all([this.fw1, this.fw2].map(work));
  }

  async start(): Promise<void> {
    const { fw1, fw2 } = this;
    fw1.write(KEEPALIVED, keepalivedConf(110));
    fw2.write(KEEPALIVED, keepalivedConf(100));
    await fw1.raftwall('init', '--name', 'edge', ...fw1.own);
    await waitFor(`fw1 has ${plan.virtualLeft}`, () => this.#cluster.holder);
    const { hostA: a, hostB: b } = this.#cluster.topology;
    this.#traffic = await Traffic.open({ a, b }, { sessions: SESSIONS });
    await fw2.raftwall('join', await fw1.token(), ...fw2.own);
  }

  async becomesGreen(): Promise<void> {
    await this.onBoth((it) =>
      expect.poll(() => it.health(), soon).toMatchObject({ sessionsSafe: true, problems: [] }),
    );
  }

  async becomesRed(code: string, message: RegExp): Promise<void> {
    const problems = expect.arrayContaining([
      expect.objectContaining({ code, message: expect.stringMatching(message) }),
    ]);
    await this.onBoth((it) =>
      expect.poll(() => it.health(), soon).toMatchObject({ sessionsSafe: false, problems }),
    );
  }

  /** Makes a change, and waits for the advice about it. No member has ever logged a difference as a problem. */
  async staysGreen(change: () => Promise<unknown>, advice: RegExp): Promise<void> {
    await this.becomesGreen();
    // A difference is reported within this time.
    const done = change().then(() => delay(5_000, true));
    while (!(await Promise.race([done, delay(200)]))) {
      for (const { problems } of await this.onBoth((it) => it.health()))
        expect(problems).toEqual([]);
    }
    await this.onBoth(async (it) => {
      const read = async () => (await it.health()).advice?.map(({ message }) => message).join('\n');
      await expect.poll(read, soon).toMatch(advice);
      expect(this.alarms(it)).toEqual([]);
    });
  }

  alarms(box: Box): string[] {
    return box.read('run/raftwalld.log').match(/^.*(?:-differ|comparison-incomplete)".*/gm) ?? [];
  }

  async survivesPowerLoss(): Promise<void> {
    await this.becomesGreen();
    const master = this.#cluster.holder!;
    await master.powerLoss();
    await waitFor('the other firewall has the VIPs', () => this.#cluster.holder);
    await this.#traffic.mark();
    expect(await this.#traffic.settle()).toMatchObject({ survived: SESSIONS });
    await this.#traffic.close();
  }
}

/** Each scenario must leave a green cluster, whose sessions survive the loss of the MASTER. */
export function withPair(
  prepare: (box: Box) => Promise<unknown>,
  scenario: (pair: Pair) => Promise<void>,
): Promise<void> {
  return withMachines({ firewalls: 2 }, async (cluster) => {
    const pair = new Pair(cluster);
    await pair.onBoth((it) => it.boot().then(() => prepare(it)));
    await pair.start();
    await scenario(pair);
    await pair.survivesPowerLoss();
  });
}
