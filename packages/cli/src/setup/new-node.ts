import { existsSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { type ClusterSettings, stateNames } from '@raftwall/daemon/setup';
import { writeDataDirectory } from './data-directory.ts';
import { FileWriter } from './file-changes.ts';
import type { Issuer } from './issuer.ts';
import { editKeepalived } from './procedure.ts';
import type { Execution } from './startup.ts';

/**
 * The part of `init` and `join` that `up` does not have: the admission by a token, and raftwall.yaml.
 * That file is written last, so if it exists, so do all other files.
 *
 * @param issuer null on the first node
 */
export async function writeNewNode(
  settings: ClusterSettings,
  issuer: Issuer | null,
  execution: Execution,
): Promise<void> {
  const { plan, machine, undo } = execution;
  const writer = new FileWriter(undo);
  // Before the request, because its answer may get lost.
  issuer?.withdrawOn(undo);
  const secrets = (await issuer?.enroll()) ?? null;
  const node = { config: plan.config, settings: { ...settings, bands: plan.bands } };
  await writeDataDirectory(writer, machine, node, secrets);
  removeStateOn(execution);
  await editKeepalived(writer, execution);
  const change = plan.configChange!;
  await writer.makeDirectory(dirname(machine.configFile), { ...change.rights, mode: 0o750 });
  await writer.apply(change);
}

/** A track file from before a reset stays: keepalived reads it, and a MASTER would lose the VIPs without it. */
function removeStateOn({ machine, plan, undo }: Execution): void {
  const trackFiles = plan.config.vrrp?.groups.map(({ trackFile }) => trackFile) ?? [];
  const paths = [...stateNames.map((name) => join(machine.dataDir, name)), ...trackFiles];
  const created = paths.filter((path) => !existsSync(path));
  undo.add(`remove the data in ${machine.dataDir}`, async () => {
    for (const path of created) await rm(path, { recursive: true, force: true });
  });
}
