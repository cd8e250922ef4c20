// Starts, reloads and restarts raftwalld. Each step ends when its effect shows.
import { existsSync } from 'node:fs';
import type { NodeStatus } from '@raftwall/admin-api/client';
import { type DaemonConfig, planReload } from '@raftwall/daemon/config';
import { listedAddress, newSecretMarker } from '@raftwall/daemon/setup';
import { CommandError } from '../errors.ts';
import type { Services } from '../setup/services.ts';
import { clientOf } from '../setup/startup.ts';
import { daemonState, holdsWithin, runningConfig, statusWithin } from './daemon-state.ts';

const seeLog = 'See journalctl -u raftwalld.';
const reloadMsMax = 30_000;
const startMsMax = 120_000;
/** The other members may get their files only after this command has ended. */
const moveMsMax = 5_000;

export async function startDaemon(services: Services, config: DaemonConfig): Promise<void> {
  if (!(await services.isActive('raftwalld'))) await services.run('start', 'raftwalld');
  if (!(await hasStarted(services, config, () => true)))
    throw new CommandError('raftwalld does not answer', seeLog);
}

export async function reloadDaemon(services: Services, wanted: DaemonConfig): Promise<void> {
  await services.run('reload', 'raftwalld');
  const isApplied = async (): Promise<boolean> => {
    const running = await runningConfig(wanted);
    const isRecorded = !existsSync(newSecretMarker(wanted.node.dataDir));
    return isRecorded && planReload(running, wanted).applied.length === 0;
  };
  if (!(await holdsWithin(reloadMsMax, isApplied)))
    throw new CommandError('raftwalld has not applied the file', seeLog);
  await statusWithin(wanted, moveMsMax, (it) => movingMembers(wanted, it).length === 0);
}

/** The next firewall may restart only when this one is as safe as it was before. */
export async function restartDaemon(
  services: Services,
  config: DaemonConfig,
  report: (line: string) => void,
): Promise<void> {
  const before = await clientOf(config).status();
  report('Restarting raftwalld');
  await services.run('restart', 'raftwalld');
  // A node stays ready for a moment without a quorum, but cannot become ready without one.
  const isBack = ({ ready, quorum }: NodeStatus): boolean =>
    !before.quorum || (quorum && (ready || !before.ready));
  if (!(await hasStarted(services, config, isBack)))
    throw new CommandError('raftwalld is not ready after its restart', 'See raftwall status.');
}

/** @returns Whether the status has fulfilled the condition in time. @throws {CommandError} As soon as raftwalld has exited. */
function hasStarted(
  services: Services,
  config: DaemonConfig,
  condition: (status: NodeStatus) => boolean,
): Promise<boolean> {
  return holdsWithin(startMsMax, async () => {
    const state = await daemonState(config);
    if (state.kind === 'member') return condition(state.status);
    if (await services.isActive('raftwalld')) return false;
    throw new CommandError('raftwalld has exited', seeLog);
  });
}

/** The members that the cluster still knows by another address than the file. */
export function movingMembers(config: DaemonConfig, { members }: NodeStatus): readonly string[] {
  const bare = (text: string): string => text.replace(/%[^\]]*/, '');
  return members
    .filter(({ id, address }) => bare(listedAddress(config, id)?.text ?? address) !== bare(address))
    .map(({ id }) => id);
}
