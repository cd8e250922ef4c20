import { execFileSync } from 'node:child_process';
import {
  chmodSync,
  copyFileSync,
  mkdtempSync,
  renameSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { SystemClock, TcpTransport } from 'raft-ts';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { CertificateWatch, signatureOf } from '../../src/pki/certificate-watch.ts';

vi.setConfig({ testTimeout: 60_000, hookTimeout: 60_000 });

let directory = '';
const file = (name: string): string => join(directory, name);
const undo: (() => unknown)[] = [];

beforeEach(() => {
  directory = mkdtempSync(join(tmpdir(), 'raftwall-certificates-'));
});

afterEach(async () => {
  for (const step of undo.splice(0).reverse()) await step();
  rmSync(directory, { recursive: true });
});

/** Replaces a file as tools do, so that it is another one. */
function replace(name: string, content: string): void {
  writeFileSync(file(`${name}.new`), content);
  renameSync(file(`${name}.new`), file(name));
}

/** A watch over two files whose looks the test decides about. */
async function watched(reload: () => void, beforeStart = () => {}) {
  const due: (() => void)[] = [];
  const clock = { nowMs: () => 0, setTimer: (_: number, look: () => void) => remember(look) };
  const remember = (look: () => void) => {
    due.push(look);
    return () => void due.splice(0);
  };
  const said: string[] = [];
  const logger = {
    info: (_: object, message: string) => void said.push(message),
    error: (_: object, message: string) => void said.push(message),
  };
  for (const name of ['cert', 'key']) writeFileSync(file(name), 'first');
  const files = [file('cert'), file('key')];
  const sets = [{ name: 'the members', files, reload, readAs: await signatureOf(files) }];
  beforeStart();
  const watch = new CertificateWatch({ intervalMs: 1 }, sets, { clock, logger } as never);
  await watch.start();
  undo.push(() => watch.stop());
  const look = async () => {
    due.shift()?.();
    await expect.poll(() => due.length).toBe(1);
  };
  return { watch, look, said, due };
}

describe('certificates', () => {
  it('are read again when one was renewed while the daemon started', async () => {
    const reload = vi.fn();
    const { look } = await watched(reload, () => replace('cert', 'renewed'));
    await look();
    expect(reload).toHaveBeenCalledTimes(1);
  });

  it('are read again when only the rights of a file have changed: a tool may set them last', async () => {
    const reload = vi.fn();
    const { look } = await watched(reload);
    // Some kernels tell times apart by milliseconds only.
    const changedNs = () => statSync(file('key'), { bigint: true }).ctimeNs;
    for (const before = changedNs(); changedNs() === before; ) chmodSync(file('key'), 0o640);
    await look();
    expect(reload).toHaveBeenCalledTimes(1);
  });

  it('are read again when a file has changed, and only then', async () => {
    const reload = vi.fn();
    const { look } = await watched(reload);
    await look();
    expect(reload).toHaveBeenCalledTimes(0);
    replace('cert', 'other');
    await look();
    await look();
    expect(reload).toHaveBeenCalledTimes(1);
    // Of the same length, written in place.
    writeFileSync(file('key'), 'third');
    await look();
    expect(reload).toHaveBeenCalledTimes(2);
  });

  it('that are no good are told of, and read again at the next change', async () => {
    const reload = vi.fn().mockImplementationOnce(() => {
      throw new Error('key values mismatch');
    });
    const { look, said } = await watched(reload);
    replace('cert', 'new');
    await look();
    await look();
    replace('key', 'new');
    await look();
    expect(reload).toHaveBeenCalledTimes(2);
    expect(said).toEqual([
      expect.stringMatching(/^The new certificates of the members cannot be used, .* in use: ./),
      'Reloaded the certificates of the members.',
    ]);
  });

  it('are read again when a person asks, and no more after the end', async () => {
    const reload = vi.fn();
    const { watch, due } = await watched(reload);
    await watch.reload();
    expect(reload).toHaveBeenCalledTimes(1);
    watch.stop();
    expect(due).toEqual([]);
  });

  it('that had expired are replaced, and the members meet without a restart', async () => {
    makeAuthority();
    issue('a', 30);
    issue('b', -1);
    const [a, b] = [await member('a'), await member('b')];
    know(a.transport, 'b', b.transport);
    know(b.transport, 'a', a.transport);
    await expect.poll(() => a.refusals + b.refusals).toBeGreaterThan(0);
    expect(a.transport.isReachable('b') || b.transport.isReachable('a')).toBe(false);

    const { cert, key, ca } = pemOf('b');
    const sets = [
      { name: 'the members', files: [ca, cert, key], reload: () => b.transport.reloadTls() },
    ];
    const logger = { info: () => undefined, error: () => undefined };
    const parts = { clock: new SystemClock(), logger } as never;
    const watch = new CertificateWatch({ intervalMs: 20 }, sets, parts);
    await watch.start();
    undo.push(() => watch.stop());
    issue('b-new', 30, 'b');
    for (const end of ['pem', 'key']) copyFileSync(file(`b-new.${end}`), file(`b.${end}`));
    const both = () => a.transport.isReachable('b') && b.transport.isReachable('a');
    await expect.poll(both).toBe(true);
  });
});

const newKey = ['-newkey', 'ec', '-pkeyopt', 'ec_paramgen_curve:P-256', '-nodes'];

function openssl(...args: string[]): void {
  execFileSync('openssl', args, { cwd: directory, stdio: 'pipe' });
}

function makeAuthority(): void {
  openssl('req', '-x509', ...newKey, '-keyout', 'ca.key', '-out', 'ca.pem', '-subj', '/CN=ca');
}

function issue(name: string, days: number, id = name): void {
  openssl(
    ...['req', ...newKey, '-keyout', `${name}.key`, '-out', `${name}.csr`],
    ...['-subj', `/CN=${id}`],
  );
  const signer = ['-CA', 'ca.pem', '-CAkey', 'ca.key', '-CAcreateserial'];
  const valid = ['-days', String(days), '-out', `${name}.pem`];
  openssl('x509', '-req', '-in', `${name}.csr`, ...signer, ...valid);
}

const pemOf = (name: string) => ({
  ca: file('ca.pem'),
  cert: file(`${name}.pem`),
  key: file(`${name}.key`),
});

async function member(id: string) {
  const state = { refusals: 0 };
  const transport = new TcpTransport(
    { clusterId: 'edge', id, listen: '127.0.0.1:0', tls: pemOf(id) },
    {
      incarnation: () => id.repeat(32),
      onPeerRefused: () => {
        state.refusals += 1;
      },
    },
  );
  await transport.start(() => undefined);
  undo.push(() => transport.stop());
  return {
    transport,
    get refusals() {
      return state.refusals;
    },
  };
}

function know(transport: TcpTransport, id: string, peer: TcpTransport): void {
  transport.setPeers(new Map([[id, `127.0.0.1:${peer.port}`]]));
}
