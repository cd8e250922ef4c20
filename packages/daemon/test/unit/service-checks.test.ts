import { expect, it } from 'vitest';
import type { Host } from '../../src/health/host/host.ts';
import { forecastBoot, serviceChecks } from '../../src/health/services/service-checks.ts';
import type { MemberSetup } from '../../src/health/services/service-roles.ts';

// lab/test/walk/reboot.test.ts compares the forecast with real boots.

interface Machine {
  /** Properties as `systemctl show` prints them, by unit. */
  readonly units?: Readonly<Record<string, string>>;
  readonly setup?: Partial<MemberSetup>;
  readonly files?: Readonly<Record<string, string>>;
  readonly host?: Partial<Host>;
}

const running = (state: string, more = ''): string =>
  `ActiveState=active\nUnitFileState=${state}\n${more}`.trim();
const stopped = 'ActiveState=inactive\nUnitFileState=disabled';
const firewall = { isWitness: false, isTrial: false, hasVrrp: true, hasRouting: false };
const stock = {
  nftables: running('enabled'),
  keepalived: running('enabled'),
  raftwalld: running('enabled'),
  'raftwall-boot': running('static', 'WantedBy=raftwalld.service'),
  'multi-user.target': running('static', 'Names=multi-user.target default.target'),
};

function hostOf({ units, files = {}, host }: Machine): Host {
  const all: Record<string, string> = { ...stock, ...units };
  const show = (names: readonly string[]): string[] =>
    names.map((id) => `Id=${id}\n${all[id.replace('.service', '')] ?? 'ActiveState=inactive'}\n`);
  const grep = ([pattern = '', ...paths]: readonly string[]): string[] =>
    Object.keys(files).filter(
      (file) => paths.some((it) => file.startsWith(it)) && new RegExp(pattern).test(files[file]!),
    );
  return {
    isRoot: true,
    addresses: () => [],
    processes: async () => ['1 /sbin/init'],
    read: async (file) => files[file] ?? null,
    output: async (program, args) => (program === 'sh' ? grep : show)(args.slice(3)).join('\n'),
    ...host,
  };
}

const forecast = (machine: Machine) =>
  forecastBoot({ ...firewall, ...machine.setup }, hostOf(machine));
const disabled = (more = ''): string => running('disabled', more);

it.each<[string, Machine]>([
  ['stock units', {}],
  [
    'a unit that the default target wants',
    { units: { nftables: disabled('WantedBy=multi-user.target') } },
  ],
  ['a unit that a device wants', { units: { keepalived: disabled('WantedBy=eth0.device') } }],
  [
    'a unit behind a timer',
    { units: { keepalived: disabled('TriggeredBy=a.timer'), 'a.timer': running('enabled') } },
  ],
  [
    'a resource of Pacemaker',
    { units: { nftables: disabled('DropInPaths=/run/x.d/50-pacemaker.conf') } },
  ],
  ['a second loader that is masked and stopped', { units: { firewalld: 'UnitFileState=masked' } }],
  [
    "the site's own unit for the rules",
    {
      units: { nftables: stopped, own: running('enabled') },
      files: { '/etc/systemd/system/own.service': 'ExecStart=/sbin/iptables-restore /etc/rules' },
    },
  ],
  ['a witness without rules', { units: { nftables: stopped }, setup: { isWitness: true } }],
])('all services start with %s', async (_, machine) => {
  expect(await forecast(machine)).toMatchObject({ failures: [], doubts: [] });
});

it.each<[string, Machine, string]>([
  ['raftwalld, without its guards', { units: { raftwalld: disabled() } }, 'enable raftwalld'],
  ['a masked guard', { units: { 'raftwall-boot': running('masked') } }, 'unmask raftwall-boot'],
  ['a unit with only an alias', { units: { nftables: running('indirect') } }, 'enable nftables'],
  ['the routing daemon', { units: { frr: disabled() }, setup: { hasRouting: true } }, 'enable frr'],
  [
    'units that only want each other',
    {
      units: { nftables: disabled('WantedBy=a.service'), a: disabled('WantedBy=nftables.service') },
    },
    'enable nftables',
  ],
  [
    'a unit behind a masked one',
    {
      units: {
        nftables: disabled('WantedBy=a.service'),
        a: running('masked', 'WantedBy=multi-user.target'),
      },
    },
    'enable nftables',
  ],
  [
    'rules that only a comment loads',
    { units: { nftables: disabled() }, files: { '/etc/rc.local': '# nft -f /etc/rules' } },
    'enable nftables',
  ],
])('one warning names %s', async (_, machine, command) => {
  expect((await forecast(machine)).failures).toMatchObject([
    { code: 'service-not-enabled', severity: 'warning', remedy: `systemctl ${command}` },
  ]);
});

it.each<[string, Machine, RegExp]>([
  [
    "only a user's systemd",
    { host: { processes: async () => ['12 systemd --user'] } },
    /not checked/,
  ],
  ['a systemd that does not answer', { host: { output: async () => null } }, /not checked/],
  ['rules that were loaded by hand', { units: { nftables: stopped } }, /No known service loads/],
  [
    'a ufw that is turned off',
    { units: { nftables: stopped, ufw: running('enabled') } },
    /No known/,
  ],
  [
    'rules from ifupdown',
    { units: { nftables: stopped }, files: { '/etc/network/interfaces': 'pre-up nft -f /a' } },
    /interfaces does/,
  ],
  [
    'a service that rc.local starts',
    { units: { keepalived: disabled() }, files: { '/etc/rc.local': 'systemctl start keepalived' } },
    /rc.local starts keepalived/,
  ],
  ['a failed unit', { units: { nftables: 'ActiveState=failed\nUnitFileState=enabled' } }, /failed/],
  ['a static unit', { units: { nftables: running('static') } }, /intended/],
  ['Pacemaker that is started by hand', { units: { pacemaker: disabled() } }, /intended/],
  ['BIRD without the section routing', { units: { bird: disabled() } }, /intended/],
])('there is a doubt, and no warning, with %s', async (_, machine, text) => {
  expect((await forecast(machine)).doubts).toEqual([expect.stringMatching(text)]);
  const findings = await serviceChecks(firewall, hostOf(machine));
  expect(findings.filter(({ severity }) => severity !== 'ok')).toMatchObject([
    { severity: 'skipped', found: expect.stringMatching(text) },
  ]);
});
