import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { readKeepalivedConf } from '@raftwall/keepalived/conf';
import { problem } from '@raftwall/replicator';
import { rowOf } from '@raftwall/replicator/health';
import { afterEach, expect, it, vi } from 'vitest';
import { parseConfig } from '../../src/config/index.ts';
import { ContinuousChecks } from '../../src/health/host/continuous-checks.ts';
import { FindingWatch } from '../../src/health/host/finding-watch.ts';

const root = join(import.meta.dirname, '../../../..');
const sysctl = '/proc/sys/net/netfilter/nf_conntrack_';
const { config } = parseConfig(`
cluster: { name: edge, members: [{ id: fw1, address: "10.77.0.1:7650" }], virtualAddresses: [192.168.0.100] }
node: { id: fw1 }
peers: { insecure: true }
vrrp: { mode: follow, instance: { group: G1 }, advertIntervalMs: 300 }
`);

afterEach(() => vi.useRealTimers());

/** As under the systemd unit: not root. */
function sandboxed() {
  vi.useFakeTimers();
  const files: Record<string, string> = { [`${sysctl}max`]: '262144', [`${sysctl}events`]: '1' };
  const tools = { stat: '900 raftwall', getent: 'raftwall:x:900:900::/:' };
  const host = {
    isRoot: false,
    read: async (file: string) => files[file] ?? null,
    output: vi.fn(async (file: string) => tools[file] ?? null),
    processes: vi.fn(async (): Promise<string[]> => []),
    addresses: () => [],
  };
  const conf = readKeepalivedConf(join(root, 'deploy/keepalived/follow.conf'));
  const inputs = { config, conf, status: null, rules: null, eventBufferBytes: 2 ** 26 };
  const logger = { info: vi.fn(), warn: vi.fn() };
  const watch = new FindingWatch({
    checks: new ContinuousChecks(host),
    inputs: () => inputs,
    logger,
  });
  const codes = async (afterMs = 3_000): Promise<string[]> => {
    vi.advanceTimersByTime(afterMs);
    await watch.poll();
    expect(logger.warn).not.toHaveBeenCalled();
    return watch.addTo([]).map(({ code }) => code);
  };
  return { files, host, logger, watch, codes };
}

it('every fact of a host check has the name of its check in the registry', () => {
  const source = ['cli/src/doctor', 'daemon/src/health']
    .map((folder) => join(root, 'packages', folder))
    .flatMap((folder) => readdirSync(folder, { recursive: true }).map((it) => join(folder, it)))
    .flatMap((file) => (file.endsWith('.ts') ? readFileSync(file, 'utf8') : []))
    .join();
  const calls = source.matchAll(/\bfailed\(\s*'([\w-]+)',\s*(?:null|'([\w-]+)')/g);
  const facts = Array.from(calls, ([, code, reason]) => ({ code, reason }));
  expect(facts.length).toBeGreaterThan(60);
  expect(facts.filter((it) => rowOf(it).localCheck === undefined)).toEqual([]);
});

it('a problem has the reason and the exact remedy of its finding', async () => {
  const { files, watch, codes } = sandboxed();
  files[`${sysctl}buckets`] = '4096';
  await codes();
  expect(watch.addTo([])).toMatchObject([
    {
      reason: 'buckets',
      remedy: 'Run `sysctl -w net.netfilter.nf_conntrack_buckets=65536` on all firewalls.',
    },
  ]);
});

it('in the sandbox there is no false alarm, and no program runs at rest', async () => {
  const { host, codes } = sandboxed();
  expect(await codes()).toEqual([]);
  expect(host.output).toHaveBeenCalled();
  expect(host.output).not.toHaveBeenCalledWith('setpriv', expect.anything());
  host.output.mockClear();
  expect(await codes(86_400_000)).toEqual([]);
  expect(host.output).not.toHaveBeenCalled();
  expect(host.processes).toHaveBeenCalledOnce();
});

it('a changed sysctl is reported once, and advice is logged once', async () => {
  const { files, logger, watch, codes } = sandboxed();
  await codes();
  Object.assign(files, { [`${sysctl}events`]: '0', [`${sysctl}tcp_loose`]: '1' });
  expect(await codes()).toEqual(['kernel-events-off', 'kernel-settings']);
  await codes();
  expect(logger.info).toHaveBeenCalledOnce();
  expect(watch.addTo([problem('kernel-events-off', 'fw1', 'known')])).toHaveLength(2);
});

it.each([
  ['Sync { }', ['conntrackd-running']],
  ['Stats { }', []],
  [undefined, []],
])('a conntrackd that starts with the file %j gives %j', async (text, expected) => {
  const { files, host, codes } = sandboxed();
  await codes();
  host.processes.mockResolvedValue(['77 conntrackd -d']);
  files['/etc/conntrackd/conntrackd.conf'] = text;
  files['/proc/net/netlink'] = '0000000000000000 12  77   00000007 0   0   0   2   0   4711    \n';
  expect(await codes()).toEqual(expected);
  host.processes.mockResolvedValue([]);
  expect(await codes(10_000)).toEqual([]);
});
