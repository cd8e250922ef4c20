import { execFileSync } from 'node:child_process';
import { setTimeout as sleep } from 'node:timers/promises';
import { plan } from '@raftwall/lab';
import type { Benchmark, Options, Sample } from '../benchmark.ts';
import { Lab, namespaceOf } from '../lab/lab.ts';
import { prefer } from '../lab/launcher.ts';
import { AskedProcess } from '../load/asked-process.ts';
import { answerInKernel, type DatagramRequest, queryNumber } from '../load/datagrams.ts';
import { dumpFlows, isReplied } from '../load/flow-set.ts';
import { cpuUsOfAll } from '../load/process-cpu.ts';

type Host = AskedProcess<DatagramRequest, DatagramRequest>;

const cluster = { rules: { extra: ['-A FORWARD -i eth1 -p udp -j ACCEPT'] } };

export const burst: Benchmark = {
  name: 'burst',
  title: 'Crash during a burst',
  method: `Daemons that have just started get 20,000 real UDP queries a second through SNAT. After 2 s the active daemon and the load are killed together.
A flow is lost if it was answered, and a remaining kernel lacks it after the failover. The server's kernel answers, and the client has raftwalld's priority.
A side that slows the client down has less to lose.
These figures apply only while the daemons keep up. On slower or busier cores the same burst overloads raftwall, and a crash loses thousands of flows.`,
  rows: [
    { key: 'lost', title: 'flows lost' },
    { key: 'answered', title: 'queries answered a second' },
  ],
  sides: ['raftwall', 'conntrackd', 'cache'],
  settings: ['rate', 'seconds'],
  measure: (side, options) =>
    Lab.use(side, { ...options, cluster, needsVips: true }, (lab) => measure(lab, options)),
};

async function measure(lab: Lab, { rate = 20_000, seconds = 2 }: Options): Promise<Sample> {
  const { hostA } = lab.cluster.topology;
  const client: Host = new AskedProcess('datagrams-process.js', [], hostA.name);
  await answerInKernel(lab.cluster.topology);
  await client.ask({ kind: 'bind', flows: rate * (seconds + 1) });
  // Packets from a network do not wait until the daemons are idle.
  prefer(client.pid);
  const loadStartUs = cpuUsOfAll([client.pid]);
  const { activeUs, standbyUs, loadUs, elapsedMs } = await withRealTimePriority(async () => {
    const { value: startMs, ...cpu } = await lab.observe('burst', async () => {
      await client.ask({ kind: 'send', host: plan.hostB, perSecond: rate });
      return sleep(1000 * seconds, performance.now());
    });
    const loadUs = cpuUsOfAll([client.pid]) - loadStartUs;
    for (const pid of [client.pid, lab.pids[0]!]) process.kill(pid, 'SIGKILL');
    return { ...cpu, loadUs, elapsedMs: performance.now() - startMs };
  });
  lab.assertNoFailover();
  await lab.failOver();
  const answered = await dumpFlows(namespaceOf(lab.active), (it) =>
    isReplied(it) ? queryNumber(it) : -1,
  );
  if (answered.size === 0) throw new Error('No query was answered.');
  await lab.finishFailover();
  // An unreplied entry is enough for a standby to forward the flow.
  const kernels = await Promise.all(
    lab.standbys.map((it) => dumpFlows(namespaceOf(it), queryNumber)),
  );
  return {
    lost: Math.max(...kernels.map((found) => answered.missingIn(found))),
    answered: (1000 * answered.size) / elapsedMs,
    loadUsPerFlow: loadUs / answered.size,
    activeUsPerFlow: activeUs / answered.size,
    standbyUsPerFlow: standbyUs / answered.size,
  };
}

/** At its normal priority, this process would get a core for the kill mostly when the daemons have no backlog. */
async function withRealTimePriority<Value>(work: () => Promise<Value>): Promise<Value> {
  execFileSync('chrt', ['--fifo', '--pid', '99', String(process.pid)]);
  try {
    return await work();
  } finally {
    execFileSync('chrt', ['--other', '--pid', '0', String(process.pid)]);
  }
}
