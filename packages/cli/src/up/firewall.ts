// The part of `up` that concerns keepalived and conntrackd. It follows the start of raftwalld, as in `trial accept`.

import { existsSync } from 'node:fs';
import type { DaemonConfig } from '@raftwall/daemon/config';
import { conntrackdProcesses, thisHost } from '@raftwall/daemon/host-checks';
import {
  type ClusterSettings,
  findUnloadedEdit,
  type PriorityBand,
  readSettings,
  settingsFile,
} from '@raftwall/daemon/setup';
import { stopConntrackd } from '../setup/conntrackd-service.ts';
import { storeBands } from '../setup/data-directory.ts';
import { FileWriter } from '../setup/file-changes.ts';
import type { Tuning } from '../setup/keepalived-edits.ts';
import { placeFirst, placeJoiner } from '../setup/placement.ts';
import { keepalivedOfNewNode, type Plan, planNewFirewall } from '../setup/plan.ts';
import { editKeepalived } from '../setup/procedure.ts';
import { applyGrant, readAccessFor } from '../setup/read-access.ts';
import { placeAgain } from '../setup/realignment.ts';
import type { Services } from '../setup/services.ts';
import {
  activateKeepalived,
  clientOf,
  type Execution,
  editsKeepalived,
  isReloadDue,
  usesKeepalived,
  waitUntilReady,
} from '../setup/startup.ts';
import { allOrNothing } from '../setup/undo.ts';
import { bandsOfOthers } from '../trial/live-plan.ts';
import { daemonState } from './daemon-state.ts';
import type { Site } from './site.ts';
import { inTurn } from './turn.ts';

const undone = 'keepalived and conntrackd are as they were before. Run raftwall up again.';

/** The plan for a firewall of a cluster with these settings. */
export async function planBeside(
  { config, fileConfig, machine }: Site,
  settings: ClusterSettings,
  tuning: Tuning,
): Promise<Plan> {
  const own = { id: config.node.id, isWitness: false, voters: [] };
  const sections = { ...settings.sections, vrrp: {} };
  const source = usesKeepalived(config)
    ? keepalivedOfNewNode({ ...settings, sections }, own, machine)
    : null;
  // Until a second firewall is there, only conntrackd protects the flows.
  const retiresConntrackd = config.cluster.members.length > 1;
  const plan = await planNewFirewall(config, source, tuning, machine, retiresConntrackd);
  const lacksVips = fileConfig.vrrp?.groups.some((it) => it.virtualAddresses.length === 0);
  if (config.kernel.apply || source === null || !lacksVips) return plan;
  // In a trial only the VIPs show which firewall is MASTER, and raftwalld reads them from keepalived.conf.
  const { grants, notes } = readAccessFor(source, machine);
  return { ...plan, grants, notes: [...plan.notes, ...notes] };
}

/** The first firewall chooses the priorities as `init` does, and the others follow as with `join`. */
export function newcomerTuning(bands: readonly PriorityBand[]): Tuning {
  return { bands, place: bands.length === 0 ? placeFirst : placeJoiner };
}

/** The plan for a member. */
export async function planMember(site: Site): Promise<Plan> {
  const { config } = site;
  const settings = await readSettings(config);
  const { bands } = settings;
  const hasPlace = bands.some(
    ({ ranks }) => ranks?.some(({ id }) => id === config.node.id) ?? true,
  );
  const isSetUpByHand = !existsSync(settingsFile(config.node.dataDir));
  if (hasPlace || isSetUpByHand || !editsKeepalived(config))
    return await planBeside(site, settings, { bands, place: placeAgain });
  const state = await daemonState(config);
  const theirs =
    state.kind === 'member'
      ? bandsOfOthers(config.node.id, state.status.members, await clientOf(config).trial())
      : [];
  return await planBeside(site, settings, newcomerTuning(theirs.length > 0 ? theirs : bands));
}

/** What `applyFirewall` will do to the services. */
export async function serviceSteps(site: Site, plan: Plan): Promise<readonly string[]> {
  const { config, services } = site;
  if (services === null) return [];
  const steps = (await isConntrackdInUse(site, plan)) ? ['Stop and disable conntrackd'] : [];
  if (!editsKeepalived(config)) return steps;
  if (!(await services.isActive('keepalived')))
    return [...steps, 'Start keepalived when this firewall is ready'];
  return [
    ...steps,
    ...((await services.isEnabled('keepalived')) ? [] : ['Enable keepalived']),
    ...((await needsReload(config, plan)) ? ['Reload keepalived'] : []),
  ];
}

/** The reload of keepalived, if it is left to the operator. */
export async function manualReloadSteps(site: Site, plan: Plan): Promise<readonly string[]> {
  const { config, services } = site;
  if (!editsKeepalived(config)) return [];
  if (await needsReload(config, plan))
    return services === null ? ['Reload keepalived (SIGHUP), or start it.'] : [];
  if (findUnloadedEdit(config.vrrp!.fifo) === null) return [];
  return [
    'keepalived has not loaded an edit of keepalived.conf, and a reload could move the VIPs. When every firewall has its new file, run systemctl reload keepalived on all at the same time.',
  ];
}

async function needsReload(config: DaemonConfig, plan: Plan): Promise<boolean> {
  return plan.keepalivedChanges.length > 0 || (await isReloadDue(config).catch(() => false));
}

async function isConntrackdInUse({ machine, services }: Site, plan: Plan): Promise<boolean> {
  if (!plan.stopsConntrackd || services === null) return false;
  const processes = await conntrackdProcesses(thisHost);
  return (
    processes.some(({ file }) => file === machine.conntrackdFile) ||
    (await services.isActive('conntrackd')) ||
    (await services.isEnabled('conntrackd'))
  );
}

/** Carries out the plan of a member, completely or not at all. */
export function applyFirewall(
  site: Site,
  shown: Plan,
  report: (line: string) => void,
): Promise<{ readonly plan: Plan; readonly failure: string | null }> {
  const { config, machine, services } = site;
  return allOrNothing(async (undo, signal) => {
    const execution = { plan: shown, machine, undo, signal, report };
    const failure = await startMember(services, execution, awaitReadiness);
    // Another firewall may have chosen its priority since the plan was shown.
    const plan = await inTurn(config, report, async () => {
      const present = { ...(await planMember(site)), grants: shown.grants };
      await writeKeepalived({ ...execution, plan: present });
      await followWithKeepalived(services, { ...execution, plan: present }, failure);
      return present;
    });
    return { plan, failure };
  }, undone);
}

/**
 * The same steps for a plan whose files are written already. `init` and `join` end with them.
 *
 * @param onStarted called when raftwalld runs
 * @returns the failed check of a joining firewall
 */
export async function applyServices(
  services: Services | null,
  execution: Execution,
  onStarted: () => void = () => {},
): Promise<string | null> {
  const failure = await startMember(services, execution, () => {
    onStarted();
    return waitUntilReady(execution);
  });
  await followWithKeepalived(services, execution, failure);
  return failure;
}

/** conntrackd stops before raftwalld starts, and keepalived keeps its old configuration until this firewall is ready. */
async function startMember(
  services: Services | null,
  execution: Execution,
  untilReady: (execution: Execution) => Promise<string | null>,
): Promise<string | null> {
  const { plan, undo, signal } = execution;
  for (const grant of plan.grants) await applyGrant(grant, undo);
  signal.throwIfAborted();
  if (services === null) return null;
  if (plan.stopsConntrackd) await stopConntrackd(services, execution);
  await startRaftwalld(services, execution);
  return await untilReady(execution);
}

export async function startRaftwalld(
  services: Services,
  { undo, report }: Pick<Execution, 'undo' | 'report'>,
): Promise<void> {
  await services.setEnabled('raftwalld', true, undo);
  if (!(await services.isActive('raftwalld'))) report('Starting raftwalld');
  await services.setActive('raftwalld', true, undo);
}

/** A keepalived that runs must learn that this firewall is not ready. Otherwise it stays stopped after a failed check. */
async function followWithKeepalived(
  services: Services | null,
  execution: Execution,
  failure: string | null,
): Promise<void> {
  const isDue = failure === null || execution.machine.isKeepalivedRunning;
  if (services !== null && isDue && editsKeepalived(execution.plan.config))
    await activateKeepalived(services, execution);
}

export async function writeKeepalived(execution: Execution): Promise<void> {
  const writer = new FileWriter(execution.undo);
  await storeBands(writer, execution.plan);
  await editKeepalived(writer, execution);
}

/** A member whose keepalived already follows raftwalld need not be ready: it may be drained, or its partner may be dead. */
async function awaitReadiness(execution: Execution): Promise<string | null> {
  const { node, members, health, joinFailure } = await clientOf(execution.plan.config).status();
  const own = members.find(({ id }) => id === node);
  const isTracked =
    execution.machine.isKeepalivedRunning && Object.keys(own?.vrrpPriorities ?? {}).length > 0;
  const isDrained = health.planned?.some(
    (it) => /^(drain|maintenance)$/.test(it.kind) && it.member === node,
  );
  const isSettled = joinFailure === undefined && (isTracked || isDrained);
  return isSettled ? null : await waitUntilReady(execution);
}
