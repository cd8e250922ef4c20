import { existsSync } from 'node:fs';
import { dirname } from 'node:path';
import type { DaemonConfig } from '../config/options.ts';
import { messageOf } from '../runtime/failure-text.ts';
import { certifiedAddresses } from '../setup/certificates.ts';
import { replaceFile } from '../setup/replace-file.ts';
import { type RepairOptions, repairPki } from './pki-repair.ts';

/** null without the CA's key: then an operator provides the certificates. */
export function pkiOptions({ peers: { tls }, node, cluster }: DaemonConfig): RepairOptions | null {
  if (!tls?.caKey) return null;
  return { id: node.id, cluster: cluster.name, files: { ...tls, caKey: tls.caKey } };
}

/** Those that the node's certificate must name. */
export function ownAddresses({ node, cluster }: DaemonConfig): string[] {
  return certifiedAddresses([node.listen.host], cluster.virtualAddresses);
}

/** Before a start, rebuilds the certificates, key and tokens file that raftwalld maintains. Never rejects: it reports a failure too. */
export async function repairCredentials(
  config: DaemonConfig,
  report: (message: string) => void,
): Promise<void> {
  const options = pkiOptions(config);
  if (options === null) return;
  const { tokensFile: file } = config.api;
  try {
    if (file !== null && dirname(file) === config.node.dataDir && !existsSync(file)) {
      await replaceFile(file, '');
      report(
        `${file} was missing. Tokens that were only in this file are lost. Check raftwall api-token list.`,
      );
    }
    await repairPki(options, ownAddresses(config), report);
  } catch (error) {
    report(`Could not check or rebuild the certificates: ${messageOf(error)}`);
  }
}
