import { execFileSync } from 'node:child_process';
import { createPrivateKey, X509Certificate } from 'node:crypto';
import { appendFileSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished, vi } from 'vitest';
import { Renewal } from '../../src/pki/renewal.ts';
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
  const logger = { info: vi.fn(), warn: vi.fn(), error: vi.fn() };
  const onRenewed = vi.fn();
  const renewal = new Renewal(
    { id: 'fw1', cluster: 'edge', files },
    { addresses: () => addresses, logger, onRenewed },
  );
  onTestFinished(() => renewal.stop());
  const read = (file = files.cert) => new X509Certificate(readFileSync(file));
  const checkAfter = (days: number): Promise<void> => {
    vi.setSystemTime(Date.now() + days * DAY_MS);
    return renewal.check();
  };
  return { files, addresses, logger, read, checkAfter, renewal, onRenewed };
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

const isValidAt = (ms: number, { validFrom, validTo }: X509Certificate): boolean =>
  Date.parse(validFrom) <= ms && ms < Date.parse(validTo);

/** As release 0.2.0 issued them: the node's certificate starts today, and the CA's on the day of `init`. */
async function olderNode(caAgeDays: number): ReturnType<typeof node> {
  const made = await node();
  const { ca, caKey, cert, key } = made.files;
  writeFileSync(ca, await issueCa('raftwall cluster edge', caKey, Date.now() - caAgeDays * DAY_MS));
  const copy = ['x509', '-copy_extensions', 'copy'];
  const input = execFileSync('openssl', [...copy, '-x509toreq', '-in', cert, '-key', key]);
  const sign = [...copy, '-req', '-CA', ca, '-CAkey', caKey, '-days', '365', '-out', cert];
  execFileSync('openssl', sign, { input, stdio: 'pipe' });
  return made;
}

it.each([
  ['new', node],
  ['older', () => olderNode(0)],
])('H12 a clock that is 400 days behind keeps %s certificates', async (_, make) => {
  const { files, read, checkAfter } = await make();
  const serials = () => [read().serialNumber, read(files.ca).serialNumber];
  const before = serials();
  await checkAfter(-400);
  expect(serials()).toEqual(before);
});

it.each([-400, 400, 20_000])(
  'H12 a renewal with a clock that is off by %i days is valid at both times',
  async (days) => {
    const { files, addresses, read, checkAfter } = await olderNode(1000);
    const trueMs = Date.now();
    addresses.push('192.0.2.2');
    await checkAfter(days);
    expect(read().checkIP('192.0.2.2')).toBeDefined();
    for (const ms of [trueMs, Date.now()])
      expect([isValidAt(ms, read()), isValidAt(ms, read(files.ca))]).toEqual([true, true]);
  },
);

it('H12 certificates from a clock that was years behind are renewed as soon as it is set', async () => {
  vi.setSystemTime(2 * DAY_MS);
  const { files, read, renewal, onRenewed } = await node();
  await renewal.start();
  vi.useRealTimers();
  await expect.poll(() => onRenewed.mock.calls.length, { timeout: 4000 }).toBe(2);
  expect([read(), read(files.ca)].map((it) => isValidAt(Date.now(), it))).toEqual([true, true]);
});

const edit = (change: (text: string) => string) => (file: string) =>
  writeFileSync(file, change(readFileSync(file, 'utf8')));
const damages = {
  missing: (file: string) => rmSync(file),
  empty: edit(() => ''),
  'cut short': edit((text) => text.slice(0, 100)),
  changed: edit(
    (text) => `${text.slice(0, 100)}${text[100] === 'A' ? 'B' : 'A'}${text.slice(101)}`,
  ),
};

it.each(Object.entries(damages))(
  'H13 certificates and keys that are %s are rebuilt',
  async (_, damage) => {
    const { files, logger, read, checkAfter } = await node();
    const caOfOthers = `${files.ca}.others`;
    writeFileSync(caOfOthers, readFileSync(files.ca));
    for (const file of [files.cert, files.key, files.ca]) {
      damage(file);
      await checkAfter(0);
      expect(logger.error.mock.calls).toEqual([]);
      for (const ca of [files.ca, caOfOthers])
        execFileSync('openssl', ['verify', '-check_ss_sig', '-CAfile', ca, files.cert]);
      execFileSync('openssl', ['pkey', '-check', '-noout', '-in', files.key]);
      expect(read().checkPrivateKey(createPrivateKey(readFileSync(files.key)))).toBe(true);
    }
  },
);

it.each([
  ['cert', 'caKey'],
  ['cert', 'ca'],
  ['key', 'cert'],
  ['ca', 'key'],
] as const)('H13 nothing is overwritten if %s has the path of %s', async (wrong, other) => {
  const { files, logger, checkAfter } = await node();
  const paths = Object.values(files);
  const contents = () => paths.map((path) => readFileSync(path, 'utf8'));
  const before = contents();
  files[wrong] = files[other];
  await checkAfter(0);
  expect(contents()).toEqual(before);
  expect(logger.error).toHaveBeenCalledWith(expect.stringContaining('Check the paths'));
});

it('H13 the error for a damaged key of the CA has the file and the next step', async () => {
  const { files, logger, checkAfter } = await node();
  damages.empty(files.caKey);
  await checkAfter(0);
  expect(logger.error).toHaveBeenCalledWith(
    expect.stringMatching(/ca\.key .*Copy it from another/),
  );
});
