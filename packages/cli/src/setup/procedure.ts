import { existsSync } from 'node:fs';
import { dirname } from 'node:path';
import { thisHost } from '@raftwall/daemon/host-checks';
import { JOIN_CHECK_FAILED } from '@raftwall/daemon/setup';
import type { CommandContext } from '../context.ts';
import { diagnose } from '../doctor/diagnosis.ts';
import { findingsText } from '../doctor/findings-text.ts';
import { CommandError } from '../errors.ts';
import { jsonText } from '../output/table.ts';
import { confirm } from '../questions.ts';
import {
  changeText,
  type DiffScope,
  diffOf,
  diffScopeOf,
  type FileChange,
  type FileWriter,
} from './file-changes.ts';
import type { Machine, MachineOptions } from './machine.ts';
import type { Plan } from './plan.ts';
import { grantText } from './read-access.ts';
import { recordCalls } from './scripts/call-record.ts';
import { conflictError } from './scripts/review.ts';
import { Services } from './services.ts';
import {
  clientOf,
  type Execution,
  editsKeepalived,
  keepalivedErrors,
  manualSteps,
  settle,
} from './startup.ts';
import { allOrNothing } from './undo.ts';

/** The options of the setup commands that decide how much is done. */
export interface ProcedureOptions {
  readonly yes?: boolean;
  readonly dryRun?: boolean;
  /** False with `--no-start`. */
  readonly start: boolean;
}

export type CommonOptions = MachineOptions & ProcedureOptions;

/** A plan with what it takes to carry it out. */
export interface Setup {
  readonly plan: Plan;
  readonly machine: Machine;
  /** It gets its keys and its data directory now. */
  readonly isNewNode?: boolean;
  /** For the operator, after everything else. */
  readonly next: readonly string[];
  /** The steps of `up`, which knows the state of each service. */
  readonly actions?: readonly string[];
  /** Another firewall has yet to take the same step. Until then `doctor` would only report that. */
  readonly isPartial?: boolean;
}

const fixAndRepeat = 'Fix that, and run the same command again. It needs no new token.';

/** How a setup has ended. */
export interface Outcome {
  /** The services run, and no other firewall has yet to take the same step. */
  readonly isRunning: boolean;
  /** The failed check of a joining firewall. */
  readonly failure: string | null;
  readonly next: readonly string[];
  /** More fields for `--json`. */
  readonly fields?: object;
}

/** @returns the failed check of a joining firewall */
export type Execute = (services: Services | null, execution: Execution) => Promise<string | null>;

/** Shows the plan, asks, carries it out completely or not at all, and runs `doctor`. */
export async function carryOut(
  setup: Setup & { readonly execute: Execute },
  options: ProcedureOptions,
  context: CommandContext,
): Promise<void> {
  const { plan, machine } = setup;
  const services = options.start ? await Services.find(machine.root) : null;
  await propose(setup, services, options, context);
  const report = (line: string): void => context.terminal.err(`${line}\n`);
  const failure = options.dryRun
    ? null
    : await allOrNothing((undo, signal) =>
        setup.execute(services, { ...setup, undo, signal, report }),
      );
  const next = [...(services === null ? manualSteps(plan, machine) : []), ...setup.next];
  const isRunning = services !== null && !setup.isPartial;
  await conclude(setup, { isRunning, failure, next }, options, context);
}

/** Shows the plan, and asks if it changes anything. @throws {CommandError} If the answer is no. */
export async function propose(
  setup: Setup,
  services: Services | null,
  options: ProcedureOptions,
  { terminal, json, verbose }: CommandContext,
): Promise<void> {
  const isDryRun = options.dryRun === true;
  await requireSeparateScripts(setup, isDryRun);
  const stopsConntrackd = setup.actions === undefined && setup.plan.stopsConntrackd;
  const asks = !isDryRun && !options.yes && (hasChanges(setup) || stopsConntrackd);
  const preview = planText(setup, changesOf(setup), services, diffScopeOf(options, verbose));
  if (!json) await terminal.out(preview);
  else if (asks) terminal.err(preview);
  if (asks) await confirm(terminal.err);
}

/** Runs `doctor`, and prints the result. @throws {CommandError} After a failed check. */
export async function conclude(
  setup: Setup,
  { isRunning, failure, fields, ...outcome }: Outcome,
  options: ProcedureOptions,
  { terminal, json, verbose }: CommandContext,
): Promise<void> {
  const { plan, machine } = setup;
  const isDryRun = options.dryRun === true;
  // After a failed check, doctor would add its consequences, and advise starting keepalived.
  const isComplete = !isDryRun && isRunning && failure === null;
  if (isComplete) {
    terminal.err('The setup is complete. Running doctor\n');
    await settle(plan.config);
  }
  const findings = isComplete ? await examine(setup) : null;
  const next = failure === null ? outcome.next : [fixAndRepeat];
  if (json) {
    const files = changesOf(setup).map((it) => ({
      path: it.path,
      backup: it.backup,
      diff: diffOf(it),
    }));
    const { cluster, node } = plan.config;
    const names = { cluster: cluster.name, node: node.id, config: machine.configFile };
    const readAccess = plan.grants.map(({ path }) => path);
    const changes = { dryRun: isDryRun, changed: hasChanges(setup), files, readAccess };
    await terminal.out(
      jsonText({ ...names, ...changes, ...fields, notes: plan.notes, findings, next }),
    );
  } else if (isDryRun) await terminal.out('Dry run: nothing was changed.\n');
  else {
    const steps = next.map((step, i) => `  ${i + 1}. ${step}\n`).join('');
    const least = verbose ? 'ok' : 'warning';
    const checked = findings === null ? '' : `${findingsText(findings, terminal, least)}\n`;
    const done = `Done.${steps === '' ? '' : ' Next:'}\n${steps}`;
    await terminal.out(checked + (failure === null ? done : ''));
  }
  if (failure === null) return;
  const problem = `${plan.config.node.id} is a member, but ${JOIN_CHECK_FAILED}${failure}`;
  throw new CommandError(problem, fixAndRepeat);
}

function changesOf({ plan }: Setup): readonly FileChange[] {
  return [...plan.keepalivedChanges, ...(plan.configChange ? [plan.configChange] : [])];
}

function hasChanges(setup: Setup): boolean {
  return changesOf(setup).length + setup.plan.grants.length + (setup.actions?.length ?? 0) > 0;
}

/** @throws {CommandError} If the firewall would go live while a script of the site uses conntrackd. */
async function requireSeparateScripts({ plan, machine }: Setup, isDryRun: boolean): Promise<void> {
  if (plan.scriptConflicts.length === 0) return;
  // The record must outlast a refusal, because the operator then removes the calls.
  if (!isDryRun) await recordCalls(plan.scriptConflicts, machine);
  if (plan.config.kernel.apply) throw conflictError(plan.scriptConflicts);
}

function planText(
  setup: Setup,
  changes: readonly FileChange[],
  services: Services | null,
  scope: DiffScope,
): string {
  const { plan, machine, isNewNode } = setup;
  const actions = [
    ...(plan.stopsConntrackd ? ['stop conntrackd'] : []),
    plan.configChange?.before ? 'restart raftwalld' : 'start raftwalld',
    ...(editsKeepalived(plan.config) ? ['reload or start keepalived'] : []),
  ];
  // A step of `up` may write files too.
  const changesNoFile = changes.length + plan.grants.length === 0 && !setup.actions?.length;
  const lines = [
    ...changes.map((it) => changeText(it, scope)),
    ...plan.grants.map((it) => grantText(it, machine)),
    ...(changesNoFile ? ['The files need no change.'] : []),
    ...changes.flatMap(({ backup }) => (backup === null ? [] : `Backup: ${backup}`)),
    ...(isNewNode ? [`Keys and certificates: ${dirname(machine.pki.ca)}`] : []),
    ...(setup.actions?.map((it) => `Step: ${it}`) ?? [
      `Services: ${services === null ? 'left alone' : actions.join(', ')}`,
    ]),
    ...plan.notes.map((note) => `Note: ${note}`),
  ];
  return `${lines.join('\n')}\n\n`;
}

/** @throws {CommandError} If keepalived's own test has a complaint that it did not have before. */
export async function editKeepalived(
  writer: FileWriter,
  { plan, machine }: Pick<Setup, 'plan' | 'machine'>,
): Promise<void> {
  const isTested = plan.keepalivedChanges.length > 0 && existsSync(machine.keepalivedFile);
  const known = isTested ? await keepalivedErrors(machine) : [];
  for (const change of plan.keepalivedChanges) await writer.apply(change);
  const unplaced = (text: string): string => text.replace(/Line \d+/, '');
  const isKnown = (text: string): boolean =>
    known.some((it) => unplaced(it) === unplaced(text)) ||
    // keepalived reports this for the operator's scripts too, once it finds and uses one.
    (known.length > 0 && text.includes('script_security not enabled'));
  const errors = isTested ? (await keepalivedErrors(machine)).filter((it) => !isKnown(it)) : [];
  if (errors.length === 0) return;
  throw new CommandError(
    `keepalived rejects the edited file: ${errors.join('\n')}`,
    'Edit it by hand.',
  );
}

async function examine({ plan, machine }: Setup): ReturnType<typeof diagnose> {
  return await diagnose(machine, { host: thisHost, clientFor: () => clientOf(plan.config) });
}
