import {
  chmodSync,
  existsSync,
  linkSync,
  lstatSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { type DaemonConfig, parseConfig } from '@raftwall/daemon/config';
import { keepalivedChecks } from '@raftwall/daemon/host-checks';
import { priorityRuleOf, readKeepalivedConf } from '@raftwall/keepalived/conf';
import { describe, expect, it } from 'vitest';
import { spareLinkNotes } from '../../src/setup/spare-link.ts';
import { directoryWith } from '../support/keepalived-files.ts';
import { runMain } from '../support/run-main.ts';

const MAIN = 'etc/keepalived/keepalived.conf';
const CONFIG = 'etc/raftwall/raftwall.yaml';

const instance = (n: number, lines = 'priority 100'): string => `vrrp_instance VI_${n} {
\tinterface eth${n}
\tvirtual_router_id 5${n}
\t${lines}
\tvirtual_ipaddress {
\t\t198.18.${n}.1/24
\t}
}
`;

const init = (root: string, ...more: readonly string[]) =>
  runMain('/nowhere', [
    ...['init', '--name', 'edge', '--id', 'fw1', '--address', '127.0.0.1', '--root', root],
    ...['--yes', '--no-start', ...more],
  ]);

const read = (root: string, name: string): string => readFileSync(join(root, name), 'latin1');
const configIn = (root: string): DaemonConfig => parseConfig(read(root, CONFIG)).config;

function tree(root: string): Record<string, string> {
  const names = readdirSync(root, { recursive: true, encoding: 'utf8' });
  const contentOf = (name: string) => (statSync(join(root, name)).isFile() ? read(root, name) : '');
  return Object.fromEntries(names.map((name) => [name, contentOf(name)]));
}

/** Runs `init` twice. `doctor` must have nothing to say, and the second run must change nothing. */
async function converted(files: Readonly<Record<string, string | Buffer>>): Promise<string> {
  const root = directoryWith(files);
  expect(await init(root)).toMatchObject({ code: 0, err: '' });
  const findings = keepalivedChecks(readKeepalivedConf(join(root, MAIN), 'fw1'), configIn(root));
  expect(findings.filter(({ severity }) => ['warning', 'error'].includes(severity))).toEqual([]);
  const after = tree(root);
  expect((await init(root)).code).toBe(0);
  expect(tree(root)).toEqual(after);
  return root;
}

it.each([
  [
    'one instance',
    {
      [MAIN]: `# caf\xe9\n\n${instance(1, 'state MASTER\n\tpriority 150')}`.replaceAll(
        '\n',
        '\r\n',
      ),
    },
  ],
  [
    'an include',
    {
      [MAIN]: 'global_defs {\n router_id a\n}\ninclude vips.conf\n',
      'etc/keepalived/vips.conf': instance(1, 'nopreempt') + instance(2, 'nopreempt'),
    },
  ],
  [
    'a sync group with a check',
    {
      [MAIN]: `vrrp_script up {\n script /bin/true\n}\nvrrp_sync_group G {\n group {\n  VI_1\n }\n track_script {\n  up\n }\n}\n${instance(1)}`,
    },
  ],
])('leave restores keepalived.conf with %s, and keeps a later edit', async (_, files) => {
  const root = await converted(files);
  const edit = (text) => text.replace('198.18.1.1/24', '198.18.1.1/25');
  const textOf = (name) => readFileSync(join(root, name), 'utf8');
  for (const name of Object.keys(files)) writeFileSync(join(root, name), edit(textOf(name)));
  expect(await runMain('/nowhere', ['leave', '--root', root, '--yes'])).toMatchObject({
    code: 0,
    err: '',
  });
  for (const [name, text] of Object.entries(files)) expect(textOf(name)).toBe(edit(text));
});

describe('keepalived.conf', () => {
  it('keeps every byte that needs no change: comments in Latin-1, CRLF, tabs and scripts', async () => {
    const lines = 'advert_int 1 ! r\xe9serve\n\tnotify "/usr/local/bin/alert me"';
    const text = `# caf\xe9\n\n${instance(1, lines)}`.replaceAll('\n', '\r\n').trimEnd();
    const root = await converted({ [MAIN]: Buffer.from(text, 'latin1') });
    const [before, after] = [text.split('\r\n'), read(root, MAIN).split('\r\n')];
    expect(
      after.filter(
        (line) => line !== '' && line !== '}' && line !== '\t}' && before.includes(line),
      ),
    ).toEqual(before.filter((line) => line !== '' && line !== '}' && line !== '\t}'));
    expect(after.join('')).not.toMatch(/\n|enable_script_security/);
    expect(after).toContain('\tinclude raftwall/instance-VI_1.conf');
    expect(read(root, 'etc/keepalived/raftwall/global.conf')).not.toContain('script_security');
    expect(read(root, `${MAIN}.before-raftwall`)).toBe(text);
    expect(configIn(root).vrrp?.groups[0]?.instance).toEqual({ kind: 'INSTANCE', name: 'VI_1' });
  });

  it('edits one-line blocks, conditionals and a file with a byte-order mark', async () => {
    const root = await converted({
      [MAIN]: `\ufeffglobal_defs { router_id a }
$VIP=198.18.2.1
vrrp_sync_group "G" { group { VI_1 } }
vrrp_instance VI_1 { state MASTER
  @fw1 nopreempt
  @fw2 priority 90
  interface eth1 # }
  virtual_ipaddress { 198.18.1.1 } } vrrp_instance VI_2 { preempt_delay 5
  priority 255
  virtual_ipaddress { \${VIP} } }`,
    });
    const conf = readKeepalivedConf(join(root, MAIN), 'fw1');
    expect(conf.groups.map(({ members }) => members.toSorted())).toEqual([['VI_1', 'VI_2']]);
    const rule = priorityRuleOf(conf, configIn(root).vrrp.groups[0].trackFile);
    expect([...rule.readyPriorities.values()]).toEqual([254, 254]);
    expect(read(root, MAIN)).toContain('\n  @fw2 priority 90\n');
  });

  it("leaves the operator's FIFO, track file and script in place", async () => {
    const root = await converted({
      [MAIN]: `global_defs {\n vrrp_notify_fifo /run/mine root\n}
track_file ready {\n file /run/ready\n}
vrrp_script check {\n script /bin/true\n}
${instance(1, 'track_file {\n ready\n }\n track_script { check }')}`,
    });
    const conf = readKeepalivedConf(join(root, MAIN));
    expect(conf.fifos.map(({ path }) => path)).toEqual(['/run/mine', configIn(root).vrrp?.fifo]);
    expect(conf.instances[0]).toMatchObject({
      trackFiles: [
        { name: 'ready', weight: 1 },
        { name: 'raftwall_offset' },
        { name: 'raftwall_ready' },
      ],
      trackScripts: [{ name: 'check', weight: 0 }, { name: 'raftwall_ready_alive' }],
    });
  });

  it.each([
    ['TCP_CHECK {\n connect_port 80', true],
    ['MISC_CHECK {\n misc_path /home/me/check', false],
  ])(
    'enables script security unless a load balancer has a script: %j',
    async (check, isEnabled) => {
      const server = `virtual_server 198.18.1.1 80 {\n real_server 198.18.2.2 80 {\n ${check}\n}\n}\n}\n`;
      const { out } = await init(directoryWith({ [MAIN]: instance(1) + server }), '--dry-run');
      expect(out.includes('enable_script_security')).toBe(isEnabled);
    },
  );

  it('makes a traffic group of each instance that has its own priority', async () => {
    const root = await converted({ [MAIN]: instance(1, 'priority 150') + instance(2) });
    expect(configIn(root).vrrp?.groups).toMatchObject([
      { instance: { name: 'VI_1' }, select: { prefixes: ['198.18.1.0/24'] } },
      { instance: { name: 'VI_2' }, select: { prefixes: ['198.18.2.0/24'] } },
    ]);
  });

  it('selects the own networks of groups that share one, and expects asymmetric paths', async () => {
    const withWan = (n: number): string =>
      instance(
        n,
        `priority 1${n}0\n\tvirtual_routes { 198.19.${n}.0/24 via 198.18.${n}.9 }`,
      ).replace(/198\.18\.\d\.1\/24/, `$&\n198.18.9.${n}/24`);
    const { vrrp, replication } = configIn(await converted({ [MAIN]: withWan(1) + withWan(2) }));
    expect(vrrp?.groups.map(({ select }) => select?.prefixes)).toEqual(
      [1, 2].map((n) => [`198.18.${n}.0/24`, `198.19.${n}.0/24`, `198.18.9.${n}/32`]),
    );
    expect(replication?.asymmetric).toBe(true);
  });

  it('H5: keeps an instance with its own check apart, and gives the gateway all other flows', async () => {
    const proxy = instance(2, 'nopreempt\n\ttrack_script { runs }').replace('18.2.1', '18.1.80');
    const gateway = instance(0, 'nopreempt') + instance(1, 'nopreempt');
    const root = await converted({
      [MAIN]: `vrrp_script runs {\n script /bin/true\n}\n${gateway}${proxy}`,
    });
    expect(readKeepalivedConf(join(root, MAIN)).groups).toMatchObject([
      { members: ['VI_0', 'VI_1'] },
    ]);
    expect(configIn(root).vrrp?.groups).toMatchObject([
      { instance: { name: 'VI_2' }, select: { prefixes: ['198.18.1.80/32'] } },
      { instance: { kind: 'GROUP' }, select: { zones: [0], prefixes: [] } },
    ]);
  });

  it.each([
    ['169.254.9.', ['198.51.100.0/25', '198.51.100.128/25']],
    ['fe80::', ['2001:db8:1::/64', '2001:db8:2::/64']],
  ])(
    'H6: selects the NAT pools behind the next hops %s, or names the instance without one',
    async (hop, pools) => {
      const routed = (pool: string, n: number): string =>
        instance(n, `priority 1${n}0\n\tvirtual_routes { blackhole ${pool} no_track }`).replace(
          /198.18.*/,
          `${hop}${n + 1}`,
        );
      const text = pools.map(routed).join('');
      const { vrrp } = configIn(await converted({ [MAIN]: text }));
      expect(vrrp?.groups.map(({ select }) => select?.prefixes)).toEqual(pools.map((it) => [it]));
      const { err } = await init(directoryWith({ [MAIN]: text.replace(/virtual_routes.*/, '') }));
      expect(err).toMatch(/conf:1: VI_0 moves by itself.* only link-local VIPs/);
    },
  );

  it('keeps links and modes, and puts no backup where an include would read it', async () => {
    const root = directoryWith({
      'git/main': 'include conf.d/*\n',
      'etc/keepalived/conf.d/lan': instance(1, 'state MASTER\n\tpriority 100'),
    });
    const lan = join(root, 'etc/keepalived/conf.d/lan');
    symlinkSync('../../git/main', join(root, MAIN));
    linkSync(lan, join(root, 'git/lan'));
    chmodSync(join(root, 'git/main'), 0o440);
    expect((await init(root)).code).toBe(0);
    expect(lstatSync(join(root, MAIN)).isSymbolicLink()).toBe(true);
    expect(statSync(join(root, 'git/main')).mode & 0o777).toBe(0o440);
    expect(statSync(join(root, 'etc/keepalived/main.before-raftwall')).mode & 0o777).toBe(0o440);
    expect(read(root, 'git/lan')).toContain('state BACKUP');
    expect(readdirSync(join(lan, '..'))).toEqual(['lan']);
  });

  it("replaces the state SLAVE of conntrackd's example, and hides a backup from an include beside it", async () => {
    const lan = 'etc/keepalived/vrrp_lan';
    const root = await converted({ [MAIN]: 'include vrrp_*\n', [lan]: instance(1, 'state SLAVE') });
    expect(read(root, lan)).toContain('state BACKUP');
    expect(read(root, 'etc/keepalived/.vrrp_lan.before-raftwall')).toContain('state SLAVE');
  });

  it.each([
    [`$HOW=state MASTER\n${instance(1, '$HOW')}`, 'conf:5: state comes from a parameter', []],
    [instance(1).slice(0, -2), 'conf:1: vrrp_instance has no closing }', []],
    [instance(1).slice(0, -2) + instance(2), 'block vrrp_instance in vrrp_instance', []],
    [instance(1).replace('ipaddress', 'ipadress'), 'conf:5: raftwall skips the unknown block', []],
    ['include absent/*.conf\n', 'conf:1: no file matches absent/*.conf', []],
    ['virtual_server 198.18.1.1 80 {\n}\n', 'conf:1: a generated', ['--vip', '127.0.0.9']],
  ])('names the line and changes nothing: case %#', async (text, message, options) => {
    const root = directoryWith({ [MAIN]: text });
    const before = tree(root);
    const { code, err } = await init(root, ...options);
    expect(code).toBe(1);
    expect(err).toContain(message);
    expect(tree(root)).toEqual(before);
  });

  it('edits no included file outside --root', async () => {
    const system = directoryWith({ lan: instance(1) });
    const { code, err } = await init(directoryWith({ [MAIN]: `include ${system}/lan\n` }));
    expect(code).toBe(1);
    expect(err).toContain(`includes ${system}/lan, which needs a change but is not below`);
    expect(read(system, 'lan')).toBe(instance(1));
  });
});

it("takes conntrackd's filter, and has no section vrrp without a keepalived.conf", async () => {
  const root = directoryWith({
    'etc/conntrackd/conntrackd.conf':
      'Sync { Mode FTFW { } }\nGeneral { Filter From Userspace { Protocol Accept { tcp } } }',
  });
  expect((await init(root)).code).toBe(0);
  expect(configIn(root)).toMatchObject({ vrrp: null, capture: { filter: { protocols: [6] } } });
});

it('--dry-run shows the diff without the VRRP password, and writes nothing', async () => {
  const lines = 'state MASTER\n\tauthentication { auth_pass hunter2 }';
  const root = directoryWith({ [MAIN]: instance(1, lines) });
  const before = tree(root);
  const { code, out } = await init(root, '--dry-run');
  expect(code).toBe(0);
  expect(out).toMatch(/^-\tstate MASTER\n\+\tstate BACKUP$/m);
  expect(out).toContain('auth_pass (hidden)');
  expect(tree(root)).toEqual(before);
});

it('--yes names the files, and prints their diffs only with --verbose', async () => {
  const run = async (...more: string[]) => {
    const root = directoryWith({ [MAIN]: instance(1) });
    return (await init(root, ...more)).out.replaceAll(`${root}/`, '');
  };
  const brief = await run();
  expect(brief.split('\n')).toEqual(expect.arrayContaining([`Edit: ${MAIN}`, `Create: ${CONFIG}`]));
  expect(brief).not.toMatch(/^(@@|[+-])/m);
  const verbose = await run('--verbose');
  for (const file of [MAIN, CONFIG]) expect(verbose).toContain(`+++ ${file}\n@@`);
});

it('--root starts nothing, so an address that this machine lacks is only noted', async () => {
  const own = ['--id', 'fw1', '--address', '198.18.9.9', '--root', directoryWith()];
  const { code, out } = await runMain('/nowhere', ['init', '--name', 'edge', ...own, '--dry-run']);
  expect(code).toBe(0);
  expect(out).toContain('Note: 198.18.9.9 is not on a running interface');
});

it('a failure at the last file puts all others back', async () => {
  const root = directoryWith({ [MAIN]: instance(1), 'etc/raftwall': 'not a directory' });
  const before = tree(root);
  const { code, err } = await init(root);
  expect(code).toBe(1);
  expect(err).toContain('Everything is as it was before');
  expect(tree(root)).toEqual(before);
});

it('refuses bad options, another node, and the data of an earlier one', async () => {
  const root = directoryWith();
  expect(await init(root, '--address', 'fw1.example')).toMatchObject({ code: 2 });
  expect((await init(root, '--id', 'a b')).err).toMatch(/node\.id: is "a b"/);
  expect((await init(root, '--keepalived', 'absent')).err).toMatch(/absent does not exist/);
  expect(existsSync(join(root, 'etc'))).toBe(false);
  await init(root);
  const before = tree(root);
  expect((await init(root, '--name', 'other')).err).toMatch(/exists, and is for fw1/);
  expect((await init(root, '--vip', '198.18.1.1')).err).toMatch(/exists, and lacks the VIP/);
  expect((await init(root, '--keepalived', '/plain.conf')).err).toMatch(/does not use keepalived/);
  expect((await init(root, '--api', '0.0.0.0')).err).toMatch(/has another api.listen/);
  expect(tree(root)).toEqual(before);
  const used = directoryWith();
  mkdirSync(join(used, 'var/lib/raftwall/log'), { recursive: true });
  expect((await init(used)).err).toMatch(/has data of an earlier node/);
});

it('--fast-failover generates a keepalived.conf that doctor accepts, and edits no other', async () => {
  const root = directoryWith({});
  const flags = ['--vip', '198.18.1.1%lo/24', '--fast-failover'];
  expect(await init(root, ...flags)).toMatchObject({ code: 0, err: '' });
  expect(read(root, MAIN)).toMatch(/vrrp_rt_priority.*weight 60.*priority 130\s+advert_int 0.02/s);
  const findings = keepalivedChecks(readKeepalivedConf(join(root, MAIN), 'fw1'), configIn(root));
  expect(findings.filter(({ severity }) => ['warning', 'error'].includes(severity))).toEqual([]);
  const after = tree(root);
  expect([(await init(root, ...flags)).code, tree(root)]).toEqual([0, after]);
  expect((await init(directoryWith({ [MAIN]: instance(1) }), ...flags)).err).toContain(
    'fast-failover.md',
  );
});

it('offers a private address beside a VIP as a spare link, unless one is given', async () => {
  const interfaces = {
    eth0: [{ address: '198.18.1.2', cidr: '198.18.1.2/24' }],
    eth1: [{ address: '10.1.2.2', cidr: '10.1.2.2/24' }],
  };
  const notesAfter = async (...flags) => {
    const root = directoryWith({ [MAIN]: instance(1) + instance(2).replace('198.18', '10.1') });
    await init(root, ...flags);
    return spareLinkNotes(configIn(root), interfaces).join();
  };
  expect(await notesAfter()).toMatch(/add --backup-address 10.1.2.2 \(eth1\)\.$/);
  expect(await notesAfter('--backup-address', '127.0.0.2')).toBe('');
  expect((await init(directoryWith({}), '--backup-address', '198.18.9.9')).out).toContain(
    '198.18.9.9 is not on',
  );
});

it('refuses a keepalived.conf with 20,000 VIPs, and names the file and the limit', async () => {
  const vips = Array.from({ length: 20_000 }, (_, i) => `10.${i >> 8}.${i & 255}.1`);
  const root = directoryWith({ [MAIN]: instance(1).replace('198.18.1.1/24', vips.join('\n')) });
  const before = tree(root);
  expect(await init(root)).toMatchObject({
    code: 1,
    err: expect.stringContaining(`${MAIN} has 20000 VIPs, but a cluster can have at most 1024`),
  });
  expect(tree(root)).toEqual(before);
});
