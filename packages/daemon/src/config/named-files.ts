import { X509Certificate } from 'node:crypto';
import { existsSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { createSecureContext } from 'node:tls';
import { ConfigError, type Fault } from './fault.ts';
import { hasRaftLog } from './machine-defaults.ts';
import type { TlsFiles } from './node-options.ts';
import type { ApiOptions, DaemonConfig } from './options.ts';
import { occupiedPaths } from './own-paths.ts';
import { localKeysName } from './state-names.ts';
import { readTextFile } from './text-file.ts';

const tokensBytesMax = 1 << 20;

/** Reads the tokens file as editors save it. */
export function readTokensText(file: string): Promise<string> {
  return readTextFile(file, tokensBytesMax);
}

/**
 * Looks into the paths, certificates, keys and tokens that a configuration names: a daemon would end over them as soon as it starts.
 * @throws {ConfigError} If one cannot be used; all of them are named.
 */
export async function checkNamedFiles(config: DaemonConfig): Promise<void> {
  const { node, peers, api } = config;
  // `raftwall up` has yet to create the files.
  const isBeforeUp =
    peers.secretFile && !existsSync(join(node.dataDir, localKeysName)) && !hasRaftLog(node.dataDir);
  const faults = [
    ...(await occupiedPaths(config)),
    ...(isBeforeUp ? [] : await peerFaults(peers.tls, node.id)),
    // Without a port the API uses neither.
    ...(isBeforeUp || api.listen === null ? [] : await apiFaults(api)),
  ];
  if (faults.length > 0) throw new ConfigError(faults);
}

/**
 * Checks by whose name a member goes: the others refuse one that has the certificate of another.
 * @throws {Error} If it is not that of `id`, or cannot be read.
 */
export async function checkOwner(file: string, id: string): Promise<void> {
  // Only here: it takes a moment to load, and `--check` needs nothing else of it.
  const { isCertificateOf } = await import('raft-ts');
  const certificate = new X509Certificate(await readFile(file));
  if (isCertificateOf(certificate.toLegacyObject(), id)) return;
  throw new Error(`it is the certificate of ${certificate.subject}`);
}

async function peerFaults(files: TlsFiles | null, id: string): Promise<readonly Fault[]> {
  const faults = await tlsFaults('peers.tls', files);
  if (files === null || faults.length > 0) return faults;
  const allowed = `a certificate for ${id}, this node's id`;
  return await faultOf('peers.tls.cert', allowed, () => checkOwner(files.cert, id));
}

async function apiFaults({ tls, tokensFile }: ApiOptions): Promise<readonly Fault[]> {
  return [
    ...(await tlsFaults('api.tls', tls)),
    ...(await tokensFaults('api.tokensFile', tokensFile)),
  ];
}

/** @param files Path or null by the key below `key`; null if there is no such section. */
async function tlsFaults(key: string, files: object | null): Promise<readonly Fault[]> {
  const pem: Record<string, string> = {};
  const faults: Fault[] = [];
  for (const [name, file] of Object.entries(files ?? {})) {
    if (file === null) continue;
    const isCaKey = name === 'caKey';
    const wanted = isCaKey ? 'a readable file; copy it from another member' : 'a readable file';
    const fault = await faultOf(`${key}.${name}`, wanted, async () => {
      pem[name] = await readFile(file, 'utf8');
      // The node works without the CA's key until its certificate expires.
      if (pem[name] === '' && !isCaKey) throw new Error(`${file} is empty`);
    });
    faults.push(...fault);
  }
  if (files === null || faults.length > 0) return faults;
  const allowed = 'certificates in PEM, and the key that belongs to cert';
  return await faultOf(key, allowed, () => createSecureContext(pem));
}

async function tokensFaults(key: string, file: string | null): Promise<readonly Fault[]> {
  if (file === null) return [];
  // Only here: most configurations have no tokens, and the API takes a moment to load.
  const { Tokens } = await import('@raftwall/admin-api');
  const allowed = 'lines of NAME ROLE sha256:HEX, where ROLE is reader, operator or admin';
  return await faultOf(key, allowed, async () => {
    new Tokens(await readTokensText(file));
  });
}

/** @returns nothing if `use` succeeds. */
async function faultOf(key: string, allowed: string, use: () => unknown): Promise<Fault[]> {
  try {
    await use();
    return [];
  } catch (error) {
    const problem = `cannot be used: ${error instanceof Error ? error.message : error}`;
    return [{ key, problem, allowed, line: null, column: null }];
  }
}
