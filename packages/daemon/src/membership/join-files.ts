import { mkdir } from 'node:fs/promises';
import { join } from 'node:path';
import type { DaemonConfig } from '../config/options.ts';
import { logName } from '../config/state-names.ts';
import { ownAddresses, pkiOptions } from '../pki/credentials.ts';
import { issueNode } from '../setup/certificates.ts';
import { type ClusterSettings, settingsFile } from '../setup/cluster-settings.ts';
import type { Exchanges } from '../setup/exchange.ts';
import { localKeysFile, localKeysOf, localKeysText } from '../setup/local-keys.ts';
import { replaceFile, syncDirectory } from '../setup/replace-file.ts';

/** Replaces the CA that `raftwall up` has created. After a crash before `storeMembership`, the node is admitted again. */
export async function storeJoin(
  config: DaemonConfig,
  { ca, caKey, apiTokens, settings }: Exchanges['admit'][1],
): Promise<void> {
  const { id, dataDir, witness } = config.node;
  const { files } = pkiOptions(config)!;
  await replaceFile(files.caKey, caKey);
  await replaceFile(files.ca, ca, { mode: 0o644 });
  await replaceFile(files.cert, await issueNode(files, id, ownAddresses(config)), { mode: 0o644 });
  const { tokensFile } = config.api;
  // An operator's own file elsewhere is not raftwall's to write.
  if (tokensFile?.startsWith(`${dataDir}/`)) await replaceFile(tokensFile, apiTokens);
  await replaceFile(settingsFile(dataDir), `${JSON.stringify(withoutRankOf(id, settings))}\n`);
  const isTrial = !witness && settings.sections.kernel?.['apply'] === false;
  const keys = { ...localKeysOf(config), hasJoined: true, isTrial };
  await replaceFile(localKeysFile(dataDir), localKeysText(keys));
}

/**
 * The one step that turns a blank node into a member: it creates the directory of the Raft log. That precedes all other data of a
 * member, so data without a log always means that the log was lost.
 */
export async function storeMembership({ node }: DaemonConfig): Promise<void> {
  await mkdir(join(node.dataDir, logName), { mode: 0o700 });
  await syncDirectory(node.dataDir);
}

/** A replacement has its own keepalived.conf, and gets its own rank. */
function withoutRankOf(id: string, settings: ClusterSettings): ClusterSettings {
  const bands = settings.bands.map(({ ranks, ...band }) =>
    ranks === undefined ? band : { ...band, ranks: ranks.filter((it) => it.id !== id) },
  );
  return { ...settings, bands };
}
