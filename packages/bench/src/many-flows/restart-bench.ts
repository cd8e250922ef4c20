import { reportFigures } from '../report/figures.ts';
import { CrowdedCluster, readyMs } from './crowded-cluster.ts';
import { goalLoad, parseManyFlows } from './options.ts';

const secondsMax = 5;
const timeoutMs = 60_000;
/** Leaves a daemon that is killed something to replay. */
const lastLoad = { flowsPerSecond: 10_000, flows: 50_000, isClosing: true };

/** Time until the daemon of a standby is ready again when its kernel has kept all flows. */
export async function benchRestart(args: readonly string[]): Promise<void> {
  const { runs, flows } = parseManyFlows('restart', args);
  const stopped: number[] = [];
  const killed: number[] = [];
  const crowd = await CrowdedCluster.start(flows);
  const { machine } = crowd;
  try {
    await crowd.fill(flows);
    const standby = crowd.standbys[0]!;
    for (let run = 0; run < runs; run += 1) {
      await standby.stopDaemon();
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
  const goal = { unit: 's', ...(flows === goalLoad.flows ? { max: secondsMax } : {}) };
  reportFigures({
    ...{ name: 'restart', title: `Restart with ${flows.toLocaleString('en')} flows`, machine },
    rows: [
      { what: 'stopped in order, started, ready', values: stopped, ...goal },
      { what: 'killed, started, ready', values: killed, ...goal },
    ],
    notes: [
      'From the start of the process until its status says ready. Its kernel has kept the flows.',
      `It is killed when ${lastLoad.flows.toLocaleString('en')} more have just come and gone.`,
    ],
  });
}
