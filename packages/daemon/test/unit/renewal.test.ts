import { X509Certificate } from 'node:crypto';
import { appendFileSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished, vi } from 'vitest';
import { Renewal } from '../../src/enrollment/renewal.ts';
import { DAY_MS, issueCa, issueNode, newKey } from '../../src/setup/certificates.ts';

async function node() {
  const directory = mkdtempSync(join(tmpdir(), 'raftwall-renewal-'));
  onTestFinished(() => {
    vi.useRealTimers();
    rmSync(directory, { recursive: true });
  });
  const at = (name: string): string => join(directory, name);
  const files = { ca: at('ca.pem'), caKey: at('ca.key'), cert: at('pem'), key: at('key') };
  for (const file of [files.caKey, files.key]) writeFileSync(file, newKey());
  writeFileSync(files.ca, await issueCa('raftwall cluster edge', files.caKey));
  const addresses = ['192.0.2.1'];
  writeFileSync(files.cert, await issueNode(files, 'fw1', addresses));
  const logger = { info: vi.fn(), error: vi.fn() };
  const renewal = new Renewal({ id: 'fw1', files }, { addresses: () => addresses, logger });
  const read = (file = files.cert) => new X509Certificate(readFileSync(file));
  const checkAfter = (days: number): Promise<void> => {
    vi.setSystemTime(Date.now() + days * DAY_MS);
    return renewal.check();
  };
  return { files, addresses, logger, read, checkAfter };
}

it("renews 60 days before the expiry, and the CA's certificate with the same key and name", async () => {
  const { files, read, checkAfter } = await node();
  const [first, firstCa] = [read(), read(files.ca)];
  await checkAfter(304);
  expect(read().serialNumber).toBe(first.serialNumber);
  await checkAfter(2);
  expect(Date.parse(read().validTo)).toBeGreaterThan(Date.now() + 364 * DAY_MS);
  await checkAfter(3000);
  const ca = read(files.ca);
  expect(Date.parse(ca.validTo)).toBeGreaterThan(Date.now() + 3600 * DAY_MS);
  expect([first.checkIssued(ca), first.verify(ca.publicKey)]).toEqual([true, true]);
  expect([read().checkIssued(firstCa), read().verify(firstCa.publicKey)]).toEqual([true, true]);
});

it('renews for a new address, a clock that was set back, and a new CA', async () => {
  const { files, addresses, read, checkAfter } = await node();
  addresses.push('2001:db8::1');
  await checkAfter(0);
  expect(read().checkIP('2001:db8::1')).toBeDefined();
  await checkAfter(-5);
  expect(Date.parse(read().validFrom)).toBeLessThan(Date.now());
  writeFileSync(files.caKey, newKey());
  const next = await issueCa('raftwall cluster edge', files.caKey);
  appendFileSync(files.ca, next);
  await checkAfter(0);
  expect(read().verify(new X509Certificate(next).publicKey)).toBe(true);
});

it('logs a failure once, and keeps the certificate', async () => {
  const { files, logger, read, checkAfter } = await node();
  const { serialNumber } = read();
  writeFileSync(files.caKey, newKey());
  await checkAfter(350);
  await checkAfter(1);
  expect(logger.error.mock.calls).toEqual([[expect.stringMatching(/is not the key of/)]]);
  expect(read().serialNumber).toBe(serialNumber);
});
