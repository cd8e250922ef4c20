import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { beforeEach, expect, it } from 'vitest';
import { ClusterSecret } from '../../src/pki/cluster-secret.ts';
import type { EnrollmentContext } from '../../src/pki/context.ts';
import { newTokenParts } from '../../src/pki/token-parts.ts';
import { issueCa, newKey } from '../../src/setup/certificates.ts';
import { RetiredSecretError } from '../../src/setup/exchange.ts';
import { hashOf } from '../../src/setup/join-token.ts';

const [key, otherKey] = [Buffer.alloc(32, 1), Buffer.alloc(32, 2)];
let root = '';

beforeEach(() => {
  root = mkdtempSync(join(tmpdir(), 'raftwall-bindings-'));
  return () => rmSync(root, { recursive: true });
});

async function newCa() {
  const directory = mkdtempSync(join(root, 'ca-'));
  const files = { ca: join(directory, 'ca.pem'), caKey: join(directory, 'ca.key') };
  writeFileSync(files.caKey, newKey());
  writeFileSync(files.ca, await issueCa('edge', files.caKey));
  return files;
}

async function member(ca: Awaited<ReturnType<typeof newCa>>) {
  const dataDir = mkdtempSync(join(root, 'data-'));
  const files = { ...ca };
  const warnings: string[] = [];
  const api = { listen: {}, tokensFile: join(dataDir, 'api-tokens') };
  writeFileSync(api.tokensFile, '');
  const context = {
    files,
    config: () => ({ node: { dataDir }, api }),
    setApiTokens: () => undefined,
    logger: { info: () => undefined, warn: (_, text) => warnings.push(text) },
  } as unknown as EnrollmentContext;
  const parts = newTokenParts(context);
  await parts.apiFile.checkCa();
  return {
    ...{ ...parts, warnings, secret: new ClusterSecret(context, parts) },
    names: () => parts.apiFile.list().map(({ name }) => name),
    add: (name: string, role: string, more = {}) => {
      const entry = `${role} sha256:${hashOf(name)}`;
      return parts.store.put('api', name, { entry, createdBy: null, ...more });
    },
    use: async (next: Partial<typeof ca>) => {
      Object.assign(files, next);
      await parts.apiFile.checkCa();
    },
  };
}

it('U1 a member that has missed the binding of a secret cannot bind it to the new CA', async () => {
  const [first, second] = [await newCa(), await newCa()];
  const [fw1, late] = [await member(first), await member(second)];
  for (const it of [fw1, late]) await it.secret.requirePresentCa(key);
  await fw1.use(second);
  await fw1.store.merge(late.store.records.all());
  await late.store.merge(fw1.store.records.all());
  for (const { secret } of [fw1, late]) {
    await expect(secret.requirePresentCa(key)).rejects.toThrow(RetiredSecretError);
    await secret.requirePresentCa(otherKey);
  }
});

it('U1 a new CA ends the admin tokens, also those of release 0.6.0 and those that arrive later', async () => {
  const fw1 = await member(await newCa());
  const caPin = fw1.bindings.pin;
  await fw1.add('older', 'admin');
  await fw1.add('ops', 'admin', { caPin });
  await fw1.add('prometheus', 'reader', { caPin });
  expect(fw1.names()).toEqual(['older', 'ops', 'prometheus']);

  await fw1.use(await newCa());
  await fw1.add('planted', 'admin', { caPin });
  await fw1.add('planted-by-older', 'admin');
  await fw1.add('new', 'admin', { caPin: fw1.bindings.pin });
  expect(fw1.names()).toEqual(['prometheus', 'new']);
  expect(fw1.warnings.join()).toMatch(/token ops is not valid, because it is from before the CA/);
});

it('U1 a wrong or missing key of the CA does no lasting harm', async () => {
  const right = await newCa();
  const fw1 = await member(right);
  await fw1.add('older', 'admin');
  await fw1.secret.requirePresentCa(key);
  for (const wrong of [await newCa(), { caKey: join(root, 'missing') }]) {
    await fw1.use(wrong);
    expect(fw1.names()).toEqual([]);
    await expect(fw1.secret.requirePresentCa(key)).rejects.toThrow();
    await fw1.use(right);
    expect(fw1.names()).toEqual(['older']);
    await fw1.secret.requirePresentCa(key);
  }
});
