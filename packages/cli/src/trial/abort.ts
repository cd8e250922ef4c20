import { existsSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { type MemberStatus, type NodeStatus, UnreachableError } from '@raftwall/admin-api/client';
import { abortMarkerName, replaceFile } from '@raftwall/daemon/setup';
import type { Run } from '../context.ts';
import { statusAfterElection } from '../election-wait.ts';
import { CommandError } from '../errors.ts';
import { EXIT } from '../exit-codes.ts';
import { conntrackdSections } from '../setup/conntrackd.ts';
import { startConntrackd } from '../setup/conntrackd-service.ts';
import { moveAside } from '../setup/data-directory.ts';
import type { FileChange } from '../setup/file-changes.ts';
import { ownFilesStep, removalChanges } from '../setup/keepalived-removal.ts';
import { hasVip, inspectMachine, requireRoot } from '../setup/machine.ts';
import type { CommonOptions } from '../setup/procedure.ts';
import { Services } from '../setup/services.ts';
import { clientOf } from '../setup/startup.ts';
import { editStep, runSteps, type Step, serviceStep } from '../setup/steps.ts';
import { allOrNothing } from '../setup/undo.ts';
import {
  applyChange,
  idsText,
  inspectMember,
  isMaster,
  type Member,
  otherFirewalls,
} from './member.ts';
import {
  editsOf,
  type Originals,
  originalsFile,
  readOriginals,
  restoreSettings,
} from './originals.ts';
import { scriptSteps } from './script-steps.ts';

interface Abort extends Member {
  readonly services: Services | null;
  /** null if raftwalld does not answer. */
  readonly status: NodeStatus | null;
  readonly originals: Originals | null;
  readonly changes: readonly FileChange[];
  readonly scripts: readonly Step[];
  /** This firewall has been live, so conntrackd and keepalived have to be put back. */
  readonly wasLive: boolean;
  readonly hasConntrackd: boolean;
  /** The live firewalls that get their flows from this MASTER's raftwalld. */
  readonly dependents: string;
}

/** `trial abort`: this machine goes back to conntrackd. Each step can be repeated. */
export function abort(options: CommonOptions): Run {
  return async (context) => {
    requireRoot(options);
    if (!existsSync((await inspectMachine(options)).configFile)) {
      context.terminal.err(
        'raftwall is not set up on this machine, so there is nothing to abort.\n',
      );
      if (context.json) await runSteps([], [], { ...options, yes: true }, context);
      return EXIT.done;
    }
    const plan = await planAbort(await inspectMember(options), options);
    await runSteps(stepsOf(plan), plan.changes, options, context);
    return EXIT.done;
  };
}

async function planAbort(member: Member, options: CommonOptions): Promise<Abort> {
  const { config, machine } = member;
  const status = await statusAfterElection(clientOf(config)).catch((error: unknown) =>
    error instanceof UnreachableError ? null : Promise.reject(error),
  );
  const originals = readOriginals(machine);
  const hasConntrackd = (await conntrackdSections(machine.conntrackdFile)).includes('Sync');
  const isLive = config.kernel.apply && !config.node.witness;
  if (isLive && originals === null && !hasConntrackd)
    throw new CommandError(
      `this firewall had no trial, and ${machine.conntrackdFile} is missing or has no Sync section`,
      'Install and configure conntrackd, name its file with --conntrackd, or remove raftwall with raftwall leave.',
    );
  const carries = hasVip(machine, config.cluster.virtualAddresses);
  const live = (status ? otherFirewalls(status) : []).filter(
    (it) => !it.trial && (it.reachable || isLive),
  );
  const first = config.node.witness ? live : carries || !isLive ? [] : live.filter(isMaster);
  if (first.length > 0)
    throw new CommandError(
      `conntrackd does not run on ${idsText(first)} yet, so nothing would protect the sessions`,
      `Run raftwall trial abort on ${idsText(first)} first.`,
    );
  if (carries && isLive && live.length > 0) await requireWayBack(member, live);
  const wasLive = isLive || originals !== null;
  const changes = wasLive ? removalChanges(config, machine, originals && editsOf(originals)) : [];
  return {
    ...{ ...member, status, originals, wasLive, hasConntrackd },
    services: options.start ? await Services.find(machine.root) : null,
    changes,
    scripts: await scriptSteps(member, changes, wasLive && hasConntrackd),
    dependents: carries ? idsText(live) : '',
  };
}

/** A firewall that has joined a live cluster, as a replacement does, may never have had conntrackd. */
async function requireWayBack({ config }: Member, live: readonly MemberStatus[]): Promise<void> {
  const facts = await clientOf(config).trial();
  const stuck = idsText(
    live.filter(({ id }) => facts.find((it) => it.id === id)?.canAbort === false),
  );
  if (stuck === '') return;
  throw new CommandError(
    `${stuck} cannot go back to conntrackd: /etc/conntrackd/conntrackd.conf is missing there`,
    'Nothing was changed. Install and configure conntrackd there, and leave it stopped.',
  );
}

/**
 * A MASTER loses the VIPs if raftwalld stops while keepalived tracks it. A BACKUP's conntrackd would send the flows that raftwalld writes back to
 * the MASTER. An active/active firewall is both.
 */
function stepsOf(plan: Abort): readonly Step[] {
  const { config, machine, services, changes, wasLive, originals, dependents, status } = plan;
  const carries = (config.vrrp?.groups ?? []).map((it) => hasVip(machine, it.virtualAddresses));
  const reload = serviceStep(services, 'Reload keepalived', 'keepalived', 'reload');
  const keepalived = [
    ...editStep(changes),
    ...(wasLive && machine.isKeepalivedRunning ? [reload] : []),
  ];
  const start = {
    text: 'Enable and start conntrackd, and run conntrackd -n',
    run: services && (() => startConntrackd(services, machine, !carries.includes(true))),
  };
  const conntrackd = wasLive && plan.hasConntrackd ? [start] : [];
  const raftwalld = dependents === '' ? stopSteps(plan) : watchSteps(plan);
  const asMaster = carries.includes(false)
    ? [keepalived, raftwalld, conntrackd]
    : [conntrackd, keepalived, raftwalld];
  const others = status?.members.filter(({ id }) => id !== status.node) ?? [];
  return [
    ...(carries.includes(true) ? asMaster : [raftwalld, conntrackd, keepalived]).flat(),
    ...ownFilesStep(machine, services),
    ...plan.scripts,
    ...(originals ? [restoreStep(originals, plan)] : []),
    ...(dependents === '' ? [moveStep(plan)] : []),
    ...(others.length > 0
      ? [
          {
            text: `Run \`raftwall trial abort\` on ${idsText(others)}${dependents === '' ? ', unless that is done' : ' now. To move the files here aside, repeat it here afterwards'}.`,
            run: null,
          },
        ]
      : []),
  ];
}

function stopSteps({ config, services, status }: Abort): readonly Step[] {
  const { id } = config.node;
  const isListed =
    status?.quorum && status.members.length > 1 && status.members.some((it) => it.id === id);
  // The others only report a lost member if this fails. That must not keep a firewall from conntrackd.
  const remove = (): Promise<unknown> =>
    clientOf(config)
      .changeMembers({ kind: 'remove', id })
      .catch(() => undefined);
  return [
    ...(isListed ? [{ text: `Remove the member ${id}`, run: remove }] : []),
    serviceStep(services, 'Stop and disable raftwalld', 'raftwalld', 'stop', 'disable'),
  ];
}

function watchSteps(plan: Abort): readonly Step[] {
  const { config, machine, services, status, dependents } = plan;
  const mark = async (): Promise<void> => {
    const change = applyChange(plan, false);
    if (change !== null) await replaceFile(change.path, change.after, change.rights);
    const rights = { mode: 0o644, owner: machine.owner };
    await replaceFile(
      join(config.node.dataDir, abortMarkerName),
      'raftwalld exits when no firewall is live.\n',
      rights,
    );
  };
  return [
    {
      text: `Let raftwalld only send the flows to ${dependents}. It exits when they have gone back too`,
      run: mark,
    },
    ...(status?.trial ? [] : [serviceStep(services, 'Restart raftwalld', 'raftwalld', 'restart')]),
    serviceStep(services, 'Disable raftwalld', 'raftwalld', 'disable'),
  ];
}

/** The record goes last: while it exists, a repeated command takes the earlier steps again. */
function restoreStep(originals: Originals, { machine }: Member): Step {
  return {
    text: `Set nf_conntrack_tcp_be_liberal to ${originals.beLiberal}, as before the trial`,
    run: () => restoreSettings(originals).then(() => rm(originalsFile(machine))),
  };
}

function moveStep({ config, machine, services, status }: Abort): Step {
  const text = `Move ${machine.configFile} and the replicated data aside`;
  if (services === null && status !== null)
    return { text: `${text}: run this command again`, run: null };
  return {
    text,
    run: () => allOrNothing((undo) => moveAside(config.node.dataDir, machine.configFile, undo)),
  };
}
