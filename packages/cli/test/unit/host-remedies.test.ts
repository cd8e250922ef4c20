import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { SurveyReport } from '@raftwall/admin-api/client';
import { parseConfig } from '@raftwall/daemon/config';
import {
  type Finding,
  grantedBufferChecks,
  type Host,
  keepalivedChecks,
} from '@raftwall/daemon/host-checks';
import { readKeepalivedConf } from '@raftwall/keepalived/conf';
import { expect, it } from 'vitest';
import { ofKernel } from '../../../daemon/src/health/host/check-list.ts';
import { runChecks } from '../../../daemon/src/health/host/host-check.ts';
import { directoryWith } from '../support/keepalived-files.ts';

type Settings = Record<string, string | null>;

const { config } = parseConfig(`cluster: { name: a, members: [{ id: a, address: 127.0.0.1 }] }
node: { id: a }
peers: { insecure: true }
kernel: { maxEntries: 1000000 }`);
const [max, buckets, buffer] = [
  'net.netfilter.nf_conntrack_max',
  'net.netfilter.nf_conntrack_buckets',
  'net.core.rmem_max',
] as const;
const healthy = { [max]: '1000000', [buckets]: '262144', [buffer]: '1000000000', ntp: 'yes' };

async function troublesOf(settings: Settings): Promise<readonly Finding[]> {
  const host: Host = {
    isRoot: true,
    addresses: () => [],
    read: async (file) => settings[file.replace('/proc/sys/', '').replaceAll('/', '.')] ?? null,
    output: async (program) => (program === 'timedatectl' ? settings['ntp']! : null),
  };
  const facts = {
    'eventBuffer configuredBytes': `${config.kernel.eventBufferBytes}`,
    'eventBuffer grantedBytes': settings[buffer],
  };
  const report = { nodes: [{ node: 'a', facts }] } as unknown as SurveyReport;
  return [...(await runChecks(ofKernel, { config }, host)), ...grantedBufferChecks(report)].filter(
    ({ severity }) => ['warning', 'error'].includes(severity),
  );
}

function effectOf(remedy: string): Settings {
  if (/^run `modprobe nf_conntrack\b/.test(remedy)) return { [max]: healthy[max] };
  if (/^run `timedatectl set-ntp true\b/.test(remedy)) return { ntp: 'yes' };
  const [, name = '', value = ''] = /^run `sysctl -w (\S+)=(\d+)/.exec(remedy) ?? [];
  return { [name]: value };
}

it.each<[string, Settings]>([
  ['kernel.room', { [max]: '65536' }],
  ['kernel.buckets', { [buckets]: '4096' }],
  ['kernel.event-buffer', { [buffer]: '212992' }],
  ['kernel.conntrack', { [max]: null }],
  ['kernel.clock', { ntp: 'no' }],
])('the command for %s leaves a mock host without findings', async (check, wrong) => {
  const found = await troublesOf({ ...healthy, ...wrong });
  expect(found).toMatchObject([{ check }]);
  expect(await troublesOf({ ...healthy, ...wrong, ...effectOf(found[0]!.remedy) })).toEqual([]);
});

it.each([
  ['no sync daemon', 'rr', { '/proc/net/udp': ' 1: 0100007F:0035 00000000:0000 07 ' }, 1],
  ['a sync daemon', 'rr', { '/proc/net/udp': ' 1: 510000E0:2290 00000000:0000 07 ' }, 0],
  ['a hash that picks up no connections', 'mh', {}, 1],
  ['a hash that does', 'mh', { 'net.ipv4.vs.sloppy_tcp': '1' }, 0],
])('IPVS with %s', async (_name, scheduler, more, count) => {
  const files = Object.entries({
    '/proc/net/ip_vs': `TCP  C0A80064:0050 ${scheduler} \n`,
    ...more,
  });
  const settings = Object.fromEntries(files.map(([name, it]) => [name.replaceAll('/', '.'), it]));
  expect(await troublesOf({ ...healthy, ...settings })).toHaveLength(count);
});

const strictConf = readFileSync(
  join(import.meta.dirname, '../../../../deploy/keepalived/strict.conf'),
  'utf8',
).replace(/#.*/g, '');
const strict = parseConfig(`cluster:
  name: a
  members: [{ id: a, address: 127.0.0.1 }]
  virtualAddresses: [192.168.0.100, 192.168.1.100]
node: { id: a }
peers: { insecure: true }
vrrp: { mode: strict, instance: { group: G1 } }`).config;

function remediesFor(text: string): readonly string[] {
  const conf = readKeepalivedConf(join(directoryWith({ conf: text }), 'conf'), 'a');
  return keepalivedChecks(conf, strict).flatMap(({ remedy }) => remedy || []);
}

it.each([
  ['no nopreempt', strictConf.replace('nopreempt', '')],
  ['a weighted track file', strictConf.replace('weight 0 reverse', 'weight 7')],
  ['IPVS without its sync daemon', `${strictConf}virtual_server 192.168.0.100 80 {\n}\n`],
])(
  'the line for %s leaves a keepalived.conf of the mode strict without findings',
  (_name, text) => {
    const [, verb, line = '', block] = /^(add|set) (.+?)(?: to (\w+)|;)/.exec(
      remediesFor(text)[0]!,
    )!;
    const fixed =
      verb === 'set'
        ? text.replace('weight 7', line)
        : text.replace(`${block} {`, `$&\n${line.replace('INTERFACE', 'eth2')}`);
    expect(remediesFor(fixed)).toEqual([]);
  },
);
