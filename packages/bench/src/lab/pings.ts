import { type ChildProcess, execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { createInterface } from 'node:readline';
import { setTimeout as sleep } from 'node:timers/promises';
import { plan, waitFor } from '@raftwall/lab';
import type { Lab } from './lab.ts';

export const pingIntervalMs = 2;
/** The lab's firewalls forward only TCP without these. */
export const pingRules = ['-A FORWARD -i eth1 -p icmp -j ACCEPT'];

const [senderCore, firewallCore] = [0, 1];
/** A ping that has had no reply by then is lost. */
const replyMsMax = 300;

export interface PingResult {
  readonly longestMs: number;
  readonly lost: number;
  /** For so long, the hypervisor has stopped one of the cores. Pings wait meanwhile, with any daemon. */
  readonly stolenMs: number;
}

/** Pings through the firewalls, whose daemons share one core with the receive queues of the inner ports. */
export class Pings {
  #replies: { readonly sequence: number; readonly ms: number }[] = [];
  readonly #process: ChildProcess;

  private constructor(process: ChildProcess) {
    this.#process = process;
    createInterface({ input: process.stdout! }).on('line', (line) => this.#take(line));
  }

  /** They end with the lab. */
  static async start(lab: Lab): Promise<Pings> {
    const { firewalls, topology } = lab.cluster;
    pinDaemons(lab, [firewallCore]);
    for (const { namespace } of firewalls) {
      const input = `${(1 << firewallCore).toString(16)}\n`;
      await namespace.exec('tee', ['/sys/class/net/eth1/queues/rx-0/rps_cpus'], { input });
    }
    const ping = ['ping', '-n', '-i', `${pingIntervalMs / 1_000}`, '-w', '7200', plan.hostB];
    const pings = new Pings(
      topology.hostA.spawn('taskset', ['--cpu-list', `${senderCore}`, ...ping], {
        stdio: ['ignore', 'pipe', 'inherit'],
      }),
    );
    await waitFor('a ping has passed', () => pings.#replies.length > 0 || null);
    return pings;
  }

  /** @throws {Error} If no ping has passed. */
  async during(work: () => Promise<unknown>): Promise<PingResult> {
    this.#replies = this.#replies.slice(-1);
    const stolenBeforeMs = stolenMs();
    await work();
    await sleep(replyMsMax);
    const [before, ...replies] = this.#replies;
    if (replies.length === 0) throw new Error('No ping has passed the firewall.');
    let [longestMs, lost, last] = [0, 0, before!.sequence];
    for (const { sequence, ms } of replies) {
      longestMs = Math.max(longestMs, ms);
      // The numbers have 16 bits. A reply that was overtaken makes up for its gap.
      const step = ((sequence - last) << 16) >> 16;
      lost += step > 0 ? step - 1 : -1;
      if (step > 0) last = sequence;
    }
    return { longestMs, lost, stolenMs: stolenMs() - stolenBeforeMs };
  }

  /** At this interval, ping keeps a core busy. */
  stop(): void {
    this.#process.kill();
  }

  #take(line: string): void {
    const [, sequence, ms] = /icmp_seq=(\d+) .*time=([\d.]+) ms$/.exec(line) ?? [];
    if (sequence !== undefined) this.#replies.push({ sequence: Number(sequence), ms: Number(ms) });
  }
}

/** For work that would overload two daemons on one core. */
export async function onBothCores(lab: Lab, work: () => Promise<unknown>): Promise<void> {
  pinDaemons(lab, [senderCore, firewallCore]);
  await work();
  pinDaemons(lab, [firewallCore]);
}

function pinDaemons({ pids }: Lab, cores: readonly number[]): void {
  for (const pid of pids)
    execFileSync('taskset', ['--all-tasks', '--cpu-list', '--pid', cores.join(), `${pid}`]);
}

/** The column `steal` of proc_stat(5), which counts hundredths of a second. */
function stolenMs(): number {
  const [, ...columns] = readFileSync('/proc/stat', 'latin1').split(/\s+/, 9);
  return 10 * Number(columns[7]);
}
