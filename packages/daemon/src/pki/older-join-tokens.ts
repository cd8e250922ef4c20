import { readFile, rm } from 'node:fs/promises';
import { join } from 'node:path';
import type { TokenRecord } from '@raftwall/replicator';
import { idOf } from '../setup/join-token.ts';
import type { JoinDetails } from './token-details.ts';
import type { TokenStore } from './token-store.ts';

const creatorsMax = 100;

/** Moves the join tokens of release 0.2.0 into the store. Their creator is unknown, so they depend on all admin tokens. */
export async function importJoinTokens(
  node: { readonly id: string; readonly dataDir: string },
  store: TokenStore,
  adminIds: readonly string[],
): Promise<void> {
  const file = join(node.dataDir, 'join-tokens.json');
  const entries: unknown = await readFile(file, 'utf8')
    .then(JSON.parse)
    .catch(() => null);
  if (!Array.isArray(entries)) return;
  const records = entries
    .filter((it) => typeof it?.hash === 'string')
    .map(({ hash, expiresAtMs, use }): TokenRecord => {
      const details: JoinDetails = {
        ...{ hash, createdAtMs: 0, expiresAtMs, use: use && { ...use, joinedAt: null } },
        ...{ issuer: node.id, issuerJoinedAt: null, caPin: null, createdBy: null },
        creators: adminIds.slice(0, creatorsMax),
      };
      return {
        type: 'join',
        name: idOf(hash),
        version: use ? 0 : 1,
        details: JSON.stringify(details),
      };
    });
  await store.merge(records);
  await rm(file);
}
