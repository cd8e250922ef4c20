import { existsSync, readFileSync, realpathSync, statSync } from 'node:fs';
import type { MemberStatus, NodeStatus } from '@raftwall/admin-api/client';
import {
  type DaemonConfig,
  decodeText,
  withPlainSpaces,
  writtenValue,
} from '@raftwall/daemon/config';
import { localKeysFile } from '@raftwall/daemon/setup';
import { isMap, parseDocument } from 'yaml';
import { CommandError } from '../errors.ts';
import type { FileChange } from '../setup/file-changes.ts';
import { asMember, inspectMachine, type Machine, type MachineOptions } from '../setup/machine.ts';
import { readConfig } from '../setup/member-config.ts';

export interface Member {
  readonly config: DaemonConfig;
  readonly machine: Machine;
}

/** @throws {CommandError} If this machine has not been set up. */
export async function inspectMember(options: MachineOptions): Promise<Member> {
  const machine = await inspectMachine(options);
  if (!existsSync(machine.configFile)) {
    throw new CommandError(
      `${machine.configFile} does not exist or cannot be read, so there is no trial here`,
      'Run the command as root, or start a trial with raftwall init --trial.',
    );
  }
  const { config } = await readConfig(machine);
  return { config, machine: await asMember(machine, config) };
}

export function otherFirewalls({ members, node }: NodeStatus): readonly MemberStatus[] {
  return members.filter(({ id, witness }) => id !== node && !witness);
}

export function isMaster({ vrrp }: MemberStatus): boolean {
  return Object.values(vrrp).includes('MASTER');
}

export function idsText(members: readonly MemberStatus[]): string {
  return members.map(({ id }) => id).join(', ');
}

/** Sets `kernel.apply`, and keeps the operator's comments. @returns null if the file has that value */
export function applyChange(
  { config, machine }: Member,
  apply: boolean,
  blockedPorts: readonly number[] = [],
): FileChange | null {
  if (config.kernel.apply === apply) return null;
  // The file of `raftwall up` belongs to the operator's templates.
  const local = localKeysFile(config.node.dataDir);
  const isLocal =
    Boolean(config.peers.secretFile) &&
    existsSync(local) &&
    writtenValue(machine.configFile, 'kernel.apply') === undefined;
  const path = isLocal ? local : realpathSync(machine.configFile);
  const [before, { mode, uid, gid }] = [readFileSync(path), statSync(path)];
  // With this schema every value stays as it is spelled: the id 01 is not 1.
  const document = parseDocument(withPlainSpaces(decodeText(before)), { schema: 'failsafe' });
  if (!isMap(document.get('kernel'))) document.delete('kernel');
  document.setIn(['kernel', 'apply'], String(apply));
  if (blockedPorts.length > 0)
    document.setIn(['node', 'blockConntrackdPorts'], blockedPorts.map(String));
  const after = Buffer.from(document.toString({ lineWidth: 0 }));
  return {
    path,
    before,
    after,
    backup: null,
    rights: { mode: mode & 0o7777, owner: { uid, gid } },
  };
}
