// The steps that make the raftwalld of a member run with its file.
import { existsSync } from 'node:fs';
import type { NodeStatus } from '@raftwall/admin-api/client';
import {
  changedKeys,
  type DaemonConfig,
  planReload,
  withSettingsCopy,
  writtenValue,
} from '@raftwall/daemon/config';
import {
  ask,
  contactBySecret,
  localKeysFile,
  localKeysOf,
  localKeysText,
  newSecretMarker,
  RetiredSecretError,
  WrongSecretError,
} from '@raftwall/daemon/setup';
import { CommandError } from '../errors.ts';
import { FileWriter } from '../setup/file-changes.ts';
import type { Services } from '../setup/services.ts';
import { allOrNothing } from '../setup/undo.ts';
import { VERSION } from '../version.ts';
import { reloadDaemon, startDaemon } from './daemon-control.ts';
import { daemonState, runningConfig } from './daemon-state.ts';
import { announceRestart, restartInTurn } from './restart-order.ts';
import { type Action, checkOwnAddress, type Site, storeKey } from './site.ts';

export interface DaemonUpdate {
  readonly site: Site;
  readonly actions: readonly Action[];
  /** The steps that are left to the operator, without the services. */
  readonly manualSteps: readonly string[];
  readonly notes: readonly string[];
}

/** How the running daemon differs from the files. */
interface Differences {
  /** When they were found. */
  readonly status: NodeStatus;
  readonly toReload: readonly string[];
  readonly toRestart: readonly string[];
}

type Report = (line: string) => void;

/** @throws {CommandError} If the file asks for a change that a member cannot make. */
export async function planDaemon(found: Site, report: Report): Promise<DaemonUpdate> {
  const state = await daemonState(found.config);
  const status = state.kind === 'member' ? state.status : null;
  const site = withRunningTrial(found, status);
  const { config: wanted } = await withSettingsCopy({ config: site.fileConfig, warnings: [] });
  const differences = status && (await differencesOf(site, wanted, status));
  const listens = differences === null || differences.toReload.includes('node.listen');
  const notes = [
    ...(listens ? checkOwnAddress(site) : []),
    ...overrideNotes(site, wanted),
    ...(status === null ? [] : await secretNotes(site)),
  ];
  const steps = await serviceActions(site, wanted, differences, report);
  const files = fileActions(site);
  if (site.services !== null)
    return { site, actions: [...files, ...steps], manualSteps: [], notes };
  return { site, actions: files, manualSteps: steps.map(({ text }) => text), notes };
}

/** A member that `init --trial` has set up stays in its trial, although the operator's file may not mention it. */
function withRunningTrial(site: Site, status: NodeStatus | null): Site {
  const isAdopted = !existsSync(localKeysFile(site.machine.dataDir));
  const isStated = writtenValue(site.machine.configFile, 'kernel.apply') !== undefined;
  if (!isAdopted || isStated || !status?.trial) return site;
  const inTrial = (it: DaemonConfig): DaemonConfig => ({
    ...it,
    kernel: { ...it.kernel, apply: false },
  });
  return { ...site, config: inTrial(site.config), fileConfig: inTrial(site.fileConfig) };
}

async function differencesOf(
  site: Site,
  wanted: DaemonConfig,
  status: NodeStatus,
): Promise<Differences> {
  const running = await runningConfig(wanted);
  requireSameNode(site, running, wanted);
  // An earlier release could not even read the file.
  if (status.version !== VERSION)
    return { status, toReload: [], toRestart: [`release ${VERSION}`] };
  const isSecretDue = site.isKeyNew || existsSync(newSecretMarker(site.machine.dataDir));
  const { applied, needRestart } = planReload(running, wanted);
  return {
    status,
    toReload: [...applied, ...(isSecretDue ? ['the secret'] : [])],
    toRestart: needRestart,
  };
}

function requireSameNode({ machine }: Site, running: DaemonConfig, wanted: DaemonConfig): void {
  const keys = changedKeys(running, wanted);
  const fixed = keys.find((key) => /^(cluster\.name|node\.(id|dataDir|witness))$/.test(key));
  if (fixed !== undefined)
    throw new CommandError(
      `${machine.configFile} changes ${fixed}, which a member cannot do`,
      'Nothing was changed. Restore that key, or run raftwall leave with the old file first.',
    );
  if (keys.includes('kernel.apply') && !wanted.node.witness)
    throw new CommandError(
      `${machine.configFile} changes kernel.apply, which would begin or end a trial`,
      'Nothing was changed. Remove that key, and use raftwall trial accept or raftwall trial abort.',
    );
}

function overrideNotes({ fileConfig, machine }: Site, wanted: DaemonConfig): readonly string[] {
  const isStated = (key: string): boolean => writtenValue(machine.configFile, key) !== undefined;
  const keys = changedKeys(fileConfig, wanted).filter(isStated);
  if (keys.length === 0) return [];
  return [
    `The cluster settings override the file in ${keys.join(', ')}. Change them with raftwall config apply.`,
  ];
}

/** A member accepts nobody while it has a secret that was replaced. */
async function secretNotes({ config, key, isKeyNew }: Site): Promise<readonly string[]> {
  if (isKeyNew) return [];
  const { id, listen } = config.node;
  const contact = contactBySecret(config, { id, address: listen }, key);
  const answer = await ask(contact, 'hello', { id, address: listen.text }).catch(
    (it: unknown) => it,
  );
  if (answer instanceof RetiredSecretError)
    return [
      `The secret is from before the CA was replaced, so no firewall can join with it. Put a new one into ${config.peers.secretFile} on every member, and run raftwall up there.`,
    ];
  if (!(answer instanceof WrongSecretError)) return [];
  return [
    `The secret was replaced on another member. Copy the new one to ${config.peers.secretFile}, and run raftwall up again.`,
  ];
}

function fileActions(site: Site): readonly Action[] {
  const { config, machine } = site;
  const rights = { mode: 0o600, owner: machine.owner };
  const write = (text: string, work: (writer: FileWriter) => Promise<void>): Action => ({
    text,
    run: () => allOrNothing((undo) => work(new FileWriter(undo))),
  });
  const local = localKeysFile(machine.dataDir);
  const isTrialStored = String(writtenValue(local, 'kernel.apply')) === 'false';
  const isLocalCurrent = existsSync(local) && isTrialStored === !config.kernel.apply;
  const storeLocal = write(`Store the id of this node in ${local}`, (writer) =>
    writer.write(local, localKeysText(localKeysOf(config)), rights),
  );
  const storeSecret = write('Store the new secret, which ends the old one', async (writer) => {
    await writer.write(newSecretMarker(machine.dataDir), '', rights);
    await storeKey(writer, site);
  });
  return [...(isLocalCurrent ? [] : [storeLocal]), ...(site.isKeyNew ? [storeSecret] : [])];
}

/** @param differences Null if raftwalld does not answer. */
async function serviceActions(
  site: Site,
  wanted: DaemonConfig,
  differences: Differences | null,
  report: Report,
): Promise<readonly Action[]> {
  const step = (
    isDue: boolean,
    text: string,
    run: (services: Services) => Promise<unknown>,
  ): Action[] => (isDue ? [{ text, run: () => run(site.services!) }] : []);
  const { toReload = [], toRestart = [] } = differences ?? {};
  const isDisabled = (await site.services?.isEnabled('raftwalld')) === false;
  return [
    ...step(isDisabled, 'Enable raftwalld', (it) => it.run('enable', 'raftwalld')),
    ...step(differences === null, 'Start raftwalld', async (it) => {
      await startDaemon(it, wanted);
      await announceRestart(wanted, false);
    }),
    ...step(toReload.length > 0, `Reload raftwalld for ${toReload.join(', ')}`, (it) =>
      reloadDaemon(it, wanted),
    ),
    ...step(toRestart.length > 0, `Restart raftwalld for ${toRestart.join(', ')}`, (it) =>
      restartInTurn(it, wanted, differences!.status, report),
    ),
  ];
}
