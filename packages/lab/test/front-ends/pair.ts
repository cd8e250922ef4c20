import { once } from 'node:events';
import { setTimeout as delay } from 'node:timers/promises';
import { expect } from 'vitest';
import { run } from '../../src/command.ts';
import type { Cluster } from '../../src/index.ts';
import { initAndJoin } from '../remedies/init-and-join.ts';
import { Operator } from '../remedies/operator.ts';
import { withMachines } from '../support/with-cluster.ts';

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

/** Checks the health that both firewalls report. */
class PairHealth {
  readonly fw1: Box;
  readonly fw2: Box;

  constructor(cluster: Cluster) {
    this.fw1 = new Box(cluster, 1);
    this.fw2 = new Box(cluster, 2);
  }

  onBoth<T>(work: (box: Box) => Promise<T>): Promise<T[]> {
    return Promise.all([this.fw1, this.fw2].map(work));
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
}

/** Each scenario must leave a green cluster, whose sessions survive the loss of the MASTER. */
export function withPair(
  prepare: (box: Box) => Promise<unknown>,
  scenario: (pair: PairHealth) => Promise<void>,
): Promise<void> {
  return withMachines({ firewalls: 2 }, async (cluster) => {
    const pair = new PairHealth(cluster);
    await pair.onBoth((it) => it.boot().then(() => prepare(it)));
    const traffic = await initAndJoin(cluster, [pair.fw1, pair.fw2]);
    await scenario(pair);
    await pair.becomesGreen();
    const master = cluster.holder!;
    await master.powerLoss();
    await cluster.waitTakeover(master);
    await traffic.assertSurvival();
  });
}
