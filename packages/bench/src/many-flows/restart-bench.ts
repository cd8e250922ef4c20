import { repliedFlows } from '../load/flow-set.ts';
import { type FigureRow, reportFigures } from '../report/figures.ts';
import { CrowdedCluster, namespaceOf, readyMs } from './crowded-cluster.ts';
import { goalLoad, parseManyFlows } from './options.ts';

/** Of a restart to a bare dump. */
const ratioMax = 1.5;
const timeoutMs = 60_000;
/** Leaves a daemon that is killed something to replay. */
const lastLoad = { flowsPerSecond: 10_000, flows: 50_000, isClosing: true };

/** Time until the daemon of a standby is ready again when its kernel has kept all flows. */
export async function benchRestart(args: readonly string[]): Promise<void> {
  const { runs, flows } = parseManyFlows('restart', args);
  const stopped: number[] = [];
  const killed: number[] = [];
  const dumped: number[] = [];
  const crowd = await CrowdedCluster.start(flows);
  const { machine } = crowd;
  try {
    await crowd.fill(flows);
    const standby = crowd.standbys[0]!;
    for (let run = 0; run < runs; run += 1) {
      await standby.stopDaemon();
      const startMs = performance.now();
      await repliedFlows(namespaceOf(standby));
      dumped.push((performance.now() - startMs) / 1000);
      standby.startRaftwall();
      stopped.push((await readyMs(standby, timeoutMs)) / 1000);
      await crowd.traffic.create(lastLoad);
      await crowd.traffic.finish();
      await standby.killDaemon();
      standby.startRaftwall();
      killed.push((await readyMs(standby, timeoutMs)) / 1000);
      console.error(`run ${run + 1} of ${runs}: ${stopped.at(-1)} s, ${killed.at(-1)} s`);
      await crowd.waitWhole(standby, timeoutMs);
    }
  } finally {
    await crowd.remove();
  }
  const ratio = (what: string, seconds: readonly number[]): FigureRow => ({
    ...{ what: `${what} / a bare dump`, unit: 'ratio' },
    ...(flows === goalLoad.flows ? { max: ratioMax } : {}),
    values: seconds.map((it, run) => it / dumped[run]!),
  });
  reportFigures({
    ...{ name: 'restart', title: `Restart with ${flows.toLocaleString('en')} flows`, machine },
    rows: [
      { what: 'restart after SIGTERM', unit: 's', values: stopped },
      { what: 'restart after SIGKILL', unit: 's', values: killed },
      { what: 'a bare dump of its kernel', unit: 's', values: dumped },
      ratio('restart after SIGTERM', stopped),
      ratio('restart after SIGKILL', killed),
    ],
    notes: [
      'From the start of the process until its status says ready. Its kernel has kept the flows.',
      `It is killed when ${lastLoad.flows.toLocaleString('en')} more have just come and gone.`,
      'The firewalls of the lab share one hash table, so a dump walks the entries of all three.',
    ],
  });
}
