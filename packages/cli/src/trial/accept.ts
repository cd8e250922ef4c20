import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import type { NodeStatus } from '@raftwall/admin-api/client';
import { abortMarkerName } from '@raftwall/daemon/setup';
import type { Run } from '../context.ts';
import { statusAfterElection } from '../election-wait.ts';
import { CommandError } from '../errors.ts';
import { EXIT } from '../exit-codes.ts';
import { conntrackdPorts } from '../setup/conntrackd.ts';
import { stopConntrackd } from '../setup/conntrackd-service.ts';
import { storeBands } from '../setup/data-directory.ts';
import { FileWriter } from '../setup/file-changes.ts';
import { hasVip, requireRoot } from '../setup/machine.ts';
import { type CommonOptions, carryOut, editKeepalived } from '../setup/procedure.ts';
import { applyGrant } from '../setup/read-access.ts';
import { Services } from '../setup/services.ts';
import {
  activateKeepalived,
  clientOf,
  type Execution,
  usesKeepalived,
  waitUntilReady,
} from '../setup/startup.ts';
import { planLive } from './live-plan.ts';
import {
  applyChange,
  idsText,
  inspectMember,
  isMaster,
  type Member,
  otherFirewalls,
} from './member.ts';
import { recordOriginals } from './originals.ts';

/** `trial accept`: this firewall goes live. */
export function accept(options: CommonOptions): Run {
  return async (context) => {
    requireRoot(options);
    const member = await inspectMember(options);
    const { config, machine } = member;
    if (config.node.witness)
      throw new CommandError(
        'a witness has nothing to accept',
        'Run the command on the firewalls.',
      );
    const client = clientOf(config);
    const status = await statusAfterElection(client);
    const refusal = config.kernel.apply ? null : orderRefusal(member, status);
    if (refusal !== null && !options.dryRun) throw refusal;
    const live = await planLive(member, status, await client.trial());
    // Where this command cannot stop conntrackd, raftwalld has to keep it from doing harm.
    const stops = options.start && (await Services.find(machine.root)) !== null;
    const configChange = applyChange(
      member,
      true,
      stops ? [] : await conntrackdPorts(machine.conntrackdFile),
    );
    const risks = status.health.problems.filter(({ code }) =>
      /^(rules|sets|vips)-differ$|^flows-not/.test(code),
    );
    const notes = [
      ...live.notes,
      ...risks.map((it) => it.message),
      ...(refusal ? [`Not now: ${refusal.message}. ${refusal.next}`] : []),
    ];
    const waiting = otherFirewalls(status)
      .filter(({ trial }) => trial)
      .toSorted((a, b) => Number(isMaster(a)) - Number(isMaster(b)));
    const next = waiting.map(
      ({ id }) =>
        `Run \`raftwall trial accept\` on ${id} now. Until then it cannot take the sessions over.`,
    );
    const execute = (services: Services | null, execution: Execution): Promise<null> =>
      goLive(status.trial === true, services, execution);
    const plan = { ...live, configChange, notes };
    await carryOut(
      { plan, machine, next, execute, isPartial: waiting.length > 0 },
      options,
      context,
    );
    return EXIT.done;
  };
}

/** A MASTER in a trial already sends its flows, so a live BACKUP has them. A live MASTER would stop the conntrackd that a BACKUP in a trial depends on. */
function orderRefusal({ config, machine }: Member, status: NodeStatus): CommandError | null {
  const others = otherFirewalls(status);
  if (others.length === 0)
    return new CommandError(
      'this is the only firewall of the trial',
      'Run raftwall join on the other firewall first.',
    );
  const lost = others.filter(({ reachable, version }) => !reachable || version === null);
  if (lost.length > 0 || !status.quorum) {
    const cause =
      lost.length > 0 ? `there is no contact with ${idsText(lost)}` : 'there is no quorum';
    return new CommandError(cause, 'Check raftwall status, and try again when all members answer.');
  }
  const backups = others.filter((it) => !isMaster(it));
  if (!hasVip(machine, config.cluster.virtualAddresses)) return null;
  const first = backups.filter(({ trial }) => trial);
  if (first.length > 0)
    return new CommandError(
      'this firewall is MASTER, and its BACKUP still depends on conntrackd',
      `Run raftwall trial accept on ${idsText(first)} first.`,
    );
  const unfinished = backups.filter(
    ({ ready, vrrpPriorities }) => !ready || Object.keys(vrrpPriorities).length === 0,
  );
  if (unfinished.length === 0) return null;
  return new CommandError(
    `${idsText(unfinished)} cannot take over yet`,
    'Check raftwall status, or run raftwall trial accept there again.',
  );
}

/** @param isWatching the running daemon is still in the trial, whatever its file says */
async function goLive(
  isWatching: boolean,
  services: Services | null,
  execution: Execution,
): Promise<null> {
  const { plan, machine, undo, signal, report } = execution;
  const writer = new FileWriter(undo);
  if (plan.configChange !== null) await recordOriginals(writer, plan, machine, undo);
  await storeBands(writer, plan);
  await editKeepalived(writer, execution);
  for (const grant of plan.grants) await applyGrant(grant, undo);
  signal.throwIfAborted();
  if (services !== null && plan.stopsConntrackd) await stopConntrackd(services, execution);
  // An undo runs backwards: it restores the file, restarts the daemon, and only then starts conntrackd.
  if (services !== null && isWatching)
    undo.add('systemctl restart raftwalld', () => services.run('restart', 'raftwalld'));
  if (plan.configChange !== null) await writer.apply(plan.configChange);
  // This may take back an abort that the other firewalls have not followed.
  await rm(join(plan.config.node.dataDir, abortMarkerName), { force: true });
  if (services === null) return null;
  await services.setEnabled('raftwalld', true, undo);
  if (isWatching) {
    report('Restarting raftwalld');
    await services.run('restart', 'raftwalld');
  }
  await waitUntilReady(execution);
  if (usesKeepalived(plan.config)) await activateKeepalived(services, execution, true);
  return null;
}
