import { execFileSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, describe, expect, it, vi } from 'vitest';
import {
  certificateFiles,
  earliestEndSeconds,
  termTroubles,
} from '../../src/config/certificate-terms.ts';
import { parseConfig } from '../../src/config/config-file.ts';

const dayMs = 86_400_000;
const request = 'req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes';

function certificate(days: number, more: readonly string[] = ['-keyout', '/dev/null']): string {
  const args = [...request.split(' '), '-subj', '/CN=a', '-days', String(days), ...more];
  return execFileSync('openssl', args, { encoding: 'utf8', stdio: ['ignore', 'pipe', 'ignore'] });
}

/** A certificate for 100 days, from an authority that ends in 20. */
function issued(): { readonly own: string; readonly authority: string } {
  const directory = mkdtempSync(join(tmpdir(), 'raftwall-terms-'));
  const [ca, key] = [join(directory, 'ca.pem'), join(directory, 'ca.key')];
  certificate(20, ['-keyout', key, '-out', ca]);
  const own = certificate(100, ['-keyout', '/dev/null', '-CA', ca, '-CAkey', key]);
  const authority = readFileSync(ca, 'utf8');
  rmSync(directory, { recursive: true });
  return { own, authority };
}

const short = certificate(100);
const long = certificate(1000);
const replaced = issued();
const madeMs = Date.now();

const { config } = parseConfig(`
cluster: { name: c, members: [{ id: a, address: "10.0.0.1:7650" }] }
node: { id: a }
peers: { tls: { ca: /ca, cert: /cert, key: /key } }
`);

/** What is read some days after the certificates were made. */
async function readAfter(days: number, texts: Readonly<Record<string, string>>) {
  vi.useFakeTimers({ toFake: ['Date'], now: madeMs + days * dayMs });
  return await certificateFiles(config, async (file) => texts[file] ?? null);
}

afterEach(() => {
  vi.useRealTimers();
});

describe('the term of certificates', () => {
  it.each([
    [69, []],
    [71, [[false, /^peers\.tls\.cert \(\/cert\) expires on /]]],
    [101, [[true, /^peers\.tls\.cert \(\/cert\) expired on /]]],
    [
      -2,
      [
        [true, /^peers\.tls\.ca .* is not valid before /],
        [true, /^peers\.tls\.cert .* is not valid before /],
      ],
    ],
  ] as const)(
    'is told of 30 days before its end, and outside of it: after %i days',
    async (days, expected) => {
      const troubles = termTroubles(await readAfter(days, { '/ca': long, '/cert': short }));
      expect(troubles).toEqual(
        expected.map(([isRefused, found]) =>
          expect.objectContaining({ isRefused, found: expect.stringMatching(found) }),
        ),
      );
    },
  );

  it('is that of the last authority in a bundle, and of the first to end in a chain', async () => {
    const both = short + long;
    const files = await readAfter(101, { '/ca': both, '/cert': both });
    expect(termTroubles(files)).toMatchObject([{ found: expect.stringContaining('tls.cert') }]);
  });

  it('of an authority that is replaced is that of the one which the own certificate is from', async () => {
    const { own, authority } = replaced;
    const files = await readAfter(0, { '/ca': authority + long, '/cert': own });
    expect(termTroubles(files)).toMatchObject([{ found: expect.stringContaining('tls.ca') }]);
    expect(Math.abs(earliestEndSeconds(files) * 1000 - madeMs - 20 * dayMs)).toBeLessThan(60_000);
  });

  it('is shown by the first that ends; 0 where none can be read', async () => {
    const files = await readAfter(0, { '/ca': long, '/cert': short });
    const endMs = earliestEndSeconds(files) * 1000;
    expect(Math.abs(endMs - madeMs - 100 * dayMs)).toBeLessThan(60_000);
    expect(earliestEndSeconds(await readAfter(0, { '/cert': 'no PEM' }))).toBe(0);
  });
});
