import { existsSync, readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { originalsName } from '@raftwall/daemon/setup';
import { priorityRuleOf, readKeepalivedConf } from '@raftwall/keepalived/conf';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { TestNamespace } from '../../../netlink/test/support/namespace.ts';
import { confSummary, dumpSummary, runKeepalived } from '../support/keepalived-dump.ts';
import { directoryWith, FIXTURES } from '../support/keepalived-files.ts';
import { runMain } from '../support/run-main.ts';

const MAIN = 'etc/keepalived/keepalived.conf';
const OWN = 'etc/keepalived/raftwall';
const READY = 'var/lib/raftwall/keepalived/ready';
const EXAMPLE = join(import.meta.dirname, '../../../../deploy/keepalived/template.conf');

const instance = (n, lines) => `vrrp_instance VI_${n} {
  state BACKUP
  interface eth${n % 2}
  virtual_router_id 5${n}
  ${lines}
  authentication {
    auth_type PASS
    auth_pass XYZZY
  }
  virtual_ipaddress {
    198.18.${n}.1/24
  }
  include raftwall/instance-VI_${n}.conf
}
`;

const template = (lines, numbers = [0, 1]) => `include raftwall/global.conf
vrrp_sync_group G {
  group {
${numbers.map((n) => `    VI_${n}`).join('\n')}
  }
  include raftwall/group-G.conf
}
${numbers.map((n) => instance(n, lines)).join('')}`;

let namespace: TestNamespace;

beforeEach(() => {
  namespace = new TestNamespace('template');
  namespace.run('ip link add eth0 up type veth peer name eth1');
  namespace.run('ip link set eth1 up');
});

afterEach(() => namespace.dispose());

const read = (root, name) => readFileSync(join(root, name), 'utf8');
const write = (root, name, text) => writeFileSync(join(root, name), text);

async function raftwall(root, ...args) {
  const { code, out, err } = await runMain('/nowhere', [...args, '--root', root, '--yes']);
  expect(code, err).toBe(0);
  return out;
}

const init = (root, ...more) =>
  raftwall(root, 'init', '--name', 'edge', '--id', 'fw1', '--address', '127.0.0.1', ...more);
const wouldChange = async (root) =>
  JSON.parse(await raftwall(root, 'keepalived-update', '--dry-run', '--json')).changed;

async function setUp(text) {
  const root = directoryWith({ [MAIN]: text });
  await init(root);
  return root;
}

/** What the real keepalived advertises on a ready firewall. raftwall must read the same. */
async function advertised(root) {
  write(root, READY, '1\n');
  const log = await runKeepalived(namespace, join(root, MAIN));
  const conf = readKeepalivedConf(join(root, MAIN), 'fw1');
  expect(confSummary(conf)).toEqual(dumpSummary(log));
  const priorities = conf.instances.map(({ name, priority }) => {
    const change = log.findLast((it) => it.startsWith(`(${name}) Changing effective priority`));
    return change === undefined ? priority : Number(change.split(' ').at(-1));
  });
  const rule = priorityRuleOf(conf, join(root, READY));
  expect([...rule.readyPriorities.values()]).toEqual(priorities);
  return priorities;
}

it.each([
  ['a priority', template('priority 150'), [150, 150]],
  ['CRLF', template('priority 150').replaceAll('\n', '\r\n').trimEnd(), [150, 150]],
  ['preempt_delay', template('priority 240\npreempt_delay 20'), [240, 240]],
  ['nopreempt', template('priority 90\nnopreempt'), [90, 90]],
  ['priority 255', template('priority 255'), [254, 254]],
  ['one instance', `include raftwall/global.conf\n${instance(0, 'priority 100')}`, [100]],
  ['the example', readFileSync(EXAMPLE, 'utf8'), [150, 150]],
])(
  'O1: a template with %s is valid before the setup, and no command edits it',
  async (_, text, ready) => {
    const root = directoryWith({ [MAIN]: text });
    const test = () => namespace.run(`keepalived --config-test --use-file ${join(root, MAIN)}`);
    test();
    await init(root);
    expect(await advertised(root)).toEqual(ready);
    expect(await wouldChange(root)).toBe(false);
    expect([read(root, MAIN), existsSync(join(root, `${MAIN}.before-raftwall`))]).toEqual([
      text,
      false,
    ]);
    expect(statSync(join(root, OWN, 'global.conf'))).toMatchObject({ uid: 0, mode: 0o100644 });
    await raftwall(root, 'leave');
    expect(read(root, MAIN)).toBe(text);
    expect(read(root, `${OWN}/global.conf`)).toBe('');
    test();
  },
);

it('O1: a new priority or a new instance in the template needs no command', async () => {
  const root = await setUp(template('priority 150'));
  write(root, MAIN, template('priority 140', [0, 1, 2]));
  expect(await advertised(root)).toEqual([140, 140, 140]);
});

it('the written priority counts again when nopreempt is removed', async () => {
  const root = await setUp(template('priority 90\nnopreempt'));
  write(root, MAIN, template('priority 110'));
  await raftwall(root, 'keepalived-update');
  expect(await advertised(root)).toEqual([110, 110]);
});

it('drops a byte-order mark that would hide the first include', async () => {
  const root = await setUp(`\ufeff${template('priority 150')}`);
  expect(await advertised(root)).toEqual([150, 150]);
});

it('O1: --dry-run shows every line that it would write, and no password', async () => {
  const root = directoryWith({ [MAIN]: template('priority 150').replace(/.*include.*\n/g, '') });
  const shown = await init(root, '--dry-run');
  await init(root);
  const own = readdirSync(join(root, OWN)).map((it) => read(root, join(OWN, it)));
  const includes = read(root, MAIN).match(/.*include.*/g);
  expect(includes).toEqual(['include raftwall/global.conf', '  include raftwall/group-G.conf']);
  for (const line of [...own.join('').trimEnd().split('\n'), ...includes]) {
    expect(shown).toContain(`\n+${line}\n`);
  }
  expect(shown).toContain('make the same changes in the template');
  expect(shown).not.toContain('XYZZY');
});

it('O9: keepalived-update --dry-run reports a change, and does not make it', async () => {
  const root = await setUp(template('priority 150'));
  write(root, `${OWN}/group-G.conf`, '');
  expect([await wouldChange(root), await wouldChange(root)]).toEqual([true, true]);
  await raftwall(root, 'keepalived-update');
  expect(await wouldChange(root)).toBe(false);
});

it('refuses an include that comes too late, and changes nothing', async () => {
  const [first, ...rest] = template('priority 150').split('\n');
  const root = directoryWith({ [MAIN]: [...rest, first].join('\n') });
  await expect(init(root)).rejects.toThrow('raftwall/global.conf must be included first');
  expect(existsSync(join(root, OWN))).toBe(false);
});

describe('a file that release 0.5.0 has edited', () => {
  const fixture = (name) => readFileSync(join(FIXTURES, '../edited-by-0.5.0', name), 'utf8');
  const priorities = (root) => read(root, MAIN).match(/(?<=priority )\d+/g);

  async function member() {
    const root = await setUp(fixture('before.conf'));
    write(root, MAIN, fixture('after.conf').replaceAll('/var/lib', join(root, 'var/lib')));
    return root;
  }

  function addInstance(root) {
    const added = instance(2, 'priority 76').replace(/.*include.*\n/, '');
    write(root, MAIN, read(root, MAIN).replace(/group \{\n/, '$&    VI_2\n') + added);
  }

  it('stays as it is', async () => {
    const root = await member();
    expect(await wouldChange(root)).toBe(false);
    expect(await advertised(root)).toEqual([150, 150]);
  });

  it('gets includes when it needs a repair, and leave still restores it', async () => {
    const root = await member();
    write(root, MAIN, read(root, MAIN).replace('weight -74', 'weight -5'));
    await raftwall(root, 'keepalived-update');
    expect(read(root, MAIN)).not.toContain('raftwall_ready');
    expect([priorities(root), await advertised(root)]).toEqual([
      ['76', '76'],
      [150, 150],
    ]);
    await raftwall(root, 'leave');
    expect(read(root, MAIN)).toBe(fixture('before.conf'));
  });

  it("gives way to a template with the site's own priorities", async () => {
    const root = await member();
    write(root, MAIN, template('priority 150'));
    await raftwall(root, 'keepalived-update');
    expect(read(root, MAIN)).toBe(template('priority 150'));
    expect(await advertised(root)).toEqual([150, 150]);
  });

  it.each([true, false])(
    'O9: trial abort gives an instance that was added the priority of its sync group (record: %s)',
    async (hasRecord) => {
      const root = await member();
      const files = [
        { path: join(root, MAIN), before: fixture('before.conf'), after: read(root, MAIN) },
      ];
      const beLiberal = readFileSync('/proc/sys/net/netfilter/nf_conntrack_tcp_be_liberal', 'utf8');
      const record = JSON.stringify({ beLiberal, files, access: [] });
      if (hasRecord) write(root, `etc/raftwall/${originalsName}`, record);
      write(root, 'conntrackd.conf', 'Sync { Mode FTFW { } }\n');
      addInstance(root);
      await raftwall(root, 'trial', 'abort', '--conntrackd', '/conntrackd.conf');
      expect(priorities(root)).toEqual(['150', '150', '150']);
    },
  );
});
