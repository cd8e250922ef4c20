import { hasRaftLog } from '@raftwall/daemon/config';
import { type FormationStep, listedAddress } from '@raftwall/daemon/setup';
import type { CommandContext, Run } from '../context.ts';
import { CommandError } from '../errors.ts';
import { EXIT } from '../exit-codes.ts';
import { requireRoot } from '../setup/machine.ts';
import type { Plan } from '../setup/plan.ts';
import { conclude, propose, type Setup } from '../setup/procedure.ts';
import { editsKeepalived } from '../setup/startup.ts';
import { type BlankPlan, checkedFormation, planBlank, prepareBlank } from '../up/blank.ts';
import { bootRulesActions } from '../up/boot-rules.ts';
import { movingMembers } from '../up/daemon-control.ts';
import { daemonState } from '../up/daemon-state.ts';
import { planDaemon } from '../up/daemon-update.ts';
import { applyFirewall, manualReloadSteps, planMember, serviceSteps } from '../up/firewall.ts';
import { awaitCluster, finishInBackground, unlessJoined } from '../up/first-start.ts';
import { aloneOnMachine } from '../up/machine-lock.ts';
import { requireVrrpSection } from '../up/missing-vrrp.ts';
import { requireAccepted } from '../up/refusal.ts';
import { inspectSite, type Site, type UpOptions } from '../up/site.ts';

/** Commands that were started together need a few seconds to find each other. */
const meetMs = 20_000;
const joinMs = 60_000;

/** One run of the command. */
interface Up {
  readonly options: UpOptions;
  readonly context: CommandContext;
  readonly report: (line: string) => void;
}

/** `up`: compares this machine with raftwall.yaml, and does what is missing. */
export function up(options: UpOptions): Run {
  return async (context) => {
    requireRoot(options);
    const run = { options, context, report: (line: string) => context.terminal.err(`${line}\n`) };
    const { config, machine } = await inspectSite(options);
    if (options.whenJoined && !(await awaitCluster(config, Number.POSITIVE_INFINITY, run.report)))
      return EXIT.done;
    if (options.dryRun) await setUp(run);
    else await aloneOnMachine(machine.root, run.report, () => setUp(run));
    return EXIT.done;
  };
}

/** It inspects the machine again, because another command may have changed it. */
async function setUp(run: Up): Promise<void> {
  const { options } = run;
  const site = await inspectSite(options);
  const isBlank = !hasRaftLog(site.machine.dataDir);
  const blank = isBlank ? await unlessJoined(site.config, planBlank(site, options)) : null;
  const hasJustJoined = blank === null && (isBlank || options.whenJoined === true);
  if (hasJustJoined && !options.dryRun) await setPriorities(site, run);
  if (blank !== null) await setUpBlank(blank, run);
  else await updateMember(isBlank ? await inspectSite(options) : site, run);
}

async function setUpBlank(blank: BlankPlan, run: Up): Promise<void> {
  const { site, plan, formation } = blank;
  const { options, context, report } = run;
  const untilJoin = setupOf(site, { ...plan, keepalivedChanges: [] }, blank.actions);
  // An earlier run has shown the rest, and the run in the background will carry it out.
  const isRepeated = blank.actions.length === 0 && site.services !== null;
  const bootSteps = (await bootRulesActions(site)).map(({ text }) => text);
  const actions = [...blank.actions, ...bootSteps, ...(await serviceSteps(site, plan))];
  const shown = isRepeated ? untilJoin : setupOf(site, plan, actions);
  await propose(shown, site.services, options, context);
  if (!options.dryRun) await prepareBlank(blank, report);
  if (options.dryRun || site.services === null) {
    const next = site.services === null ? await stepsWithoutServices(blank) : [];
    return await concludeWaiting(shown, formation, next, run);
  }
  const hasJoined = await awaitCluster(
    site.config,
    formation.kind === 'join' ? joinMs : meetMs,
    report,
  );
  const last = hasJoined ? null : await unlessJoined(site.config, checkedFormation(site));
  if (last === null) return await finishJoin(blank.actions, run);
  const state = await daemonState(site.config);
  if (state.kind === 'stopped' && !(await site.services.isActive('raftwalld')))
    throw new CommandError('raftwalld has exited', 'See journalctl -u raftwalld.');
  await finishInBackground(site.services, options);
  const next = [
    ...(state.kind === 'waiting' ? [state.reason] : []),
    'Run raftwall up on the other members. This firewall then finishes its setup by itself.',
  ];
  await concludeWaiting(untilJoin, last, next, run);
}

function concludeWaiting(
  setup: Setup,
  formation: FormationStep,
  next: readonly string[],
  { options, context }: Up,
): Promise<void> {
  const waitingFor = 'waitingFor' in formation ? formation.waitingFor : [];
  const fields = { state: 'waiting', waitingFor, actions: setup.actions };
  return conclude(setup, { isRunning: false, failure: null, next, fields }, options, context);
}

async function stepsWithoutServices({ site, formation }: BlankPlan): Promise<readonly string[]> {
  const { config, machine } = site;
  const state = await daemonState(config);
  // Only raftwalld learns why a member does not admit it.
  const { reason } = state.kind === 'waiting' ? state : { reason: undefined, ...formation };
  return [
    ...(reason === undefined ? [] : [reason]),
    `Start the daemon on every member: raftwalld --config ${machine.configFile}`,
    'When raftwall status shows all members, run this command again on each.',
    ...(editsKeepalived(config) ? ['Then start keepalived, or reload it (SIGHUP).'] : []),
  ];
}

/** The unit sets the priorities of the threads at a reload. It could not at the start, because a node that waits lacks those threads. */
async function setPriorities({ config, services }: Site, { report }: Up): Promise<void> {
  if (await awaitCluster(config, joinMs, report)) await services?.run('reload', 'raftwalld');
}

/** The operator has confirmed these steps before the join. */
async function finishJoin(done: readonly string[], run: Up): Promise<void> {
  const site = await inspectSite(run.options);
  await setPriorities(site, run);
  const shown = await planMember(site);
  const boot = await bootRulesActions(site);
  const actions = [...done, ...boot.map(({ text }) => text), ...(await serviceSteps(site, shown))];
  for (const action of boot) await action.run();
  const { plan, failure } = await applyFirewall(site, shown, run.report);
  await concludeMember(site, setupOf(site, plan, actions), failure, run);
}

async function updateMember(found: Site, run: Up): Promise<void> {
  const { options, context, report } = run;
  requireVrrpSection(found);
  const { site, notes, ...daemon } = await planDaemon(found, report);
  const shown = await planMember(site);
  const steps = await serviceSteps(site, shown);
  const own = [...(await bootRulesActions(site)), ...daemon.actions];
  const actions = [...own.map(({ text }) => text), ...steps];
  const next = [...daemon.manualSteps, ...(await manualReloadSteps(site, shown))];
  const setupWith = (plan: Plan): Setup => {
    return { ...setupOf(site, { ...plan, notes: [...notes, ...plan.notes] }, actions), next };
  };
  await propose(setupWith(shown), site.services, options, context);
  for (const action of options.dryRun ? [] : own) await action.run();
  // Those steps may end a refusal. keepalived must not start on a machine that is still refused.
  if (!options.dryRun || own.length === 0) await requireAccepted(site.config);
  if (options.dryRun) return await concludeMember(site, setupWith(shown), null, run);
  const isFirewallDue = steps.length + shown.keepalivedChanges.length + shown.grants.length > 0;
  const { plan, failure } = isFirewallDue
    ? await applyFirewall(site, shown, report)
    : { plan: shown, failure: null };
  await concludeMember(site, setupWith(plan), failure, run);
}

async function concludeMember(
  site: Site,
  setup: Setup,
  failure: string | null,
  { options, context }: Up,
): Promise<void> {
  const { actions = [] } = setup;
  const left = await stepsElsewhere(site);
  const isRunning = site.services !== null && actions.length > 0 && left.length === 0;
  const fields = { state: 'member', waitingFor: [], actions };
  const next = [...setup.next, ...left];
  await conclude(setup, { isRunning, failure, next, fields }, options, context);
}

/** Where the cluster still differs from the file. */
async function stepsElsewhere({ config }: Site): Promise<readonly string[]> {
  const state = await daemonState(config);
  if (state.kind !== 'member') return [];
  const { node, members } = state.status;
  const ids = members.map(({ id }) => id);
  const missing = config.cluster.members.map(({ id }) => id).filter((id) => !ids.includes(id));
  const behind = [...missing, ...movingMembers(config, state.status)].filter((id) => id !== node);
  const unlisted = ids.filter((id) => listedAddress(config, id) === undefined);
  return [
    ...(behind.length > 0 ? [`Run raftwall up on ${behind.join(', ')}.`] : []),
    ...unlisted.map(
      (id) =>
        `${id} is a member, but is not in cluster.members. Add it there, or run raftwall members remove ${id}.`,
    ),
  ];
}

function setupOf({ machine }: Site, plan: Plan, actions: readonly string[]): Setup {
  return { plan, machine, next: [], actions };
}
