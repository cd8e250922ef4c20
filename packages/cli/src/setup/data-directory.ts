import { existsSync, readFileSync, statSync } from 'node:fs';
import { mkdtemp, rename, rmdir } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import type { DaemonConfig } from '@raftwall/daemon/config';
import {
  type ClusterSecrets,
  type ClusterSettings,
  certifiedAddresses,
  issueCa,
  issueNode,
  newKey,
  settingsFile,
  stateNames,
  tokenRecordsName,
} from '@raftwall/daemon/setup';
import type { FileWriter } from './file-changes.ts';
import { hasVip, type Machine, vrrpPath } from './machine.ts';
import type { Plan } from './plan.ts';
import type { Undo } from './undo.ts';
import { distinctVips } from './vrrp-settings.ts';

/** Creates the data directory with the keys, the certificates and the cluster's settings. Without `secrets` it makes a new CA. */
export async function writeDataDirectory(
  writer: FileWriter,
  machine: Machine,
  node: { readonly config: DaemonConfig; readonly settings: ClusterSettings },
  secrets: ClusterSecrets | null,
): Promise<void> {
  const { pki, owner, dataDir } = machine;
  const { cluster, vrrp, node: own } = node.config;
  const [secret, open] = [
    { mode: 0o600, owner },
    { mode: 0o644, owner },
  ];
  const directories = [dataDir, dirname(pki.ca), vrrpPath(machine, ''), dirname(machine.socket)];
  for (const path of directories) await writer.makeDirectory(path, { mode: 0o700, owner });
  await writer.write(pki.caKey, secrets?.caKey ?? newKey(), secret);
  const caName = `raftwall cluster ${cluster.name}`.slice(0, 64);
  await writer.write(pki.ca, secrets?.ca ?? (await issueCa(caName, pki.caKey)), open);
  await writer.write(pki.key, newKey(), secret);
  const addresses = certifiedAddresses([own.listen.host], cluster.virtualAddresses);
  await writer.write(pki.cert, await issueNode(pki, own.id, addresses), open);
  await writer.write(machine.apiTokensFile, secrets?.apiTokens ?? '', secret);
  // Records from an earlier membership must not reach this cluster.
  await writer.write(join(dataDir, tokenRecordsName), '[]\n', secret);
  await writer.write(settingsFile(dataDir), `${JSON.stringify(node.settings)}\n`, secret);
  // raftwalld keeps this value on a MASTER while it starts, so an early reload of keepalived does not cost it the VIPs.
  for (const { trackFile, virtualAddresses } of own.witness ? [] : (vrrp?.groups ?? [])) {
    if (hasVip(machine, distinctVips(virtualAddresses))) await writer.write(trackFile, '1\n', open);
  }
}

/** Keeps the stored priorities of a member up to date. One that was set up by hand stores none. */
export async function storeBands(writer: FileWriter, { config, bands }: Plan): Promise<void> {
  const file = settingsFile(config.node.dataDir);
  if (bands.length === 0 || !existsSync(file)) return;
  const stored: ClusterSettings = JSON.parse(readFileSync(file, 'utf8'));
  if (isDeepStrictEqual(stored.bands, bands)) return;
  const { uid, gid } = statSync(file);
  const text = `${JSON.stringify({ ...stored, bands })}\n`;
  await writer.write(file, text, { mode: 0o600, owner: { uid, gid } });
}

export interface Move {
  readonly from: string;
  readonly to: string;
}

/** The configuration moves first: after a crash in between, raftwalld must not start as a new cluster. */
export async function moveAside(
  dataDir: string,
  configFile: string | null,
  undo: Undo,
): Promise<Move[]> {
  const directory = await mkdtemp(join(dataDir, 'before-reset-'));
  undo.add(`remove ${directory}`, () => rmdir(directory));
  const suffix = basename(directory);
  const moves = [
    ...(configFile === null ? [] : [{ from: configFile, to: `${configFile}.${suffix}` }]),
    ...stateNames.map((name) => ({ from: join(dataDir, name), to: join(directory, name) })),
  ].filter(({ from }) => existsSync(from));
  for (const { from, to } of moves) {
    await rename(from, to);
    undo.add(`move ${to} to ${from}`, () => rename(to, from));
  }
  return moves;
}
