import { execFileSync } from 'node:child_process';
import { chmodSync, existsSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { inspectMachine } from '../../src/setup/machine.ts';
import { readConfig } from '../../src/setup/member-config.ts';
import { planFirewall } from '../../src/setup/plan.ts';
import { directoryWith } from '../support/keepalived-files.ts';
import { runMain } from '../support/run-main.ts';

type Files = Readonly<Record<string, string | Buffer>>;

const STOCK = readFileSync('/usr/share/doc/conntrackd/examples/sync/primary-backup.sh', 'utf8');
const MAIN = '/etc/keepalived/keepalived.conf';
const CONNTRACKD = '/etc/conntrackd/conntrackd.conf';
const RECORD = '/etc/keepalived/.conntrackd-calls.before-raftwall';
const USUAL = '/site/primary-backup.sh';
const HOOK = '/site/notify';
const ROUTE = 'ip route replace default via 198.18.1.254';
const withLine = (line: string): string =>
  STOCK.replace('  primary)\n', () => `  primary)\n${line}\n`);
const ADDED = withLine(ROUTE).split('\n').indexOf(ROUTE) + 1;

function site(files: Files, lines = `notify_master "${HOOK} primary"`, head = ''): string {
  const all = {
    [MAIN]: `${head}vrrp_instance VI {\n${lines}\ninterface eth1\nvirtual_router_id 5\nvirtual_ipaddress {\n198.18.1.1/24\n}\n}\n`,
    [CONNTRACKD]: 'Sync { Mode FTFW { } }\nGeneral { LockFile /run/sync.lck }',
    [USUAL]: STOCK,
    ...files,
  };
  const root = directoryWith(all);
  for (const name of Object.keys(all).filter((it) => !it.endsWith('.conf')))
    chmodSync(join(root, name), 0o755);
  return root;
}

async function raftwall(root: string, ...args: readonly string[]) {
  const { code, out, err } = await runMain('/nowhere', [
    ...args,
    '--root',
    root,
    '--yes',
    '--no-start',
  ]);
  return { code, text: (out + err).replaceAll(root, '') };
}

const init = (root: string, ...more: readonly string[]) =>
  raftwall(root, 'init', '--name', 'edge', '--id', 'fw1', '--address', '127.0.0.1', ...more);
const abort = async (root: string, ...more: readonly string[]) =>
  (await raftwall(root, 'trial', 'abort', ...more)).text;

/** `init`, and then the plan that retires conntrackd. */
async function migrate(root: string) {
  expect(await init(root)).toMatchObject({ code: 0 });
  const machine = await inspectMachine({ root });
  const plan = await planFirewall((await readConfig(machine)).config, null, machine, true);
  const isDisabled = plan.keepalivedChanges.some(({ after }) => after.includes('raftwall: notify'));
  return { isDisabled, notes: plan.notes.join('\n') };
}

async function refusal(root: string): Promise<string> {
  const before = readFileSync(join(root, MAIN));
  const { code, text } = await init(root);
  expect(code).toBe(1);
  expect(readFileSync(join(root, MAIN))).toEqual(before);
  expect(existsSync(join(root, 'etc/raftwall'))).toBe(false);
  return text;
}

describe('a script that serves only conntrackd is disabled', () => {
  it.each(
    Object.entries({
      'under another name': STOCK,
      'saved on Windows': `\ufeff${STOCK.replaceAll('\n', '\r\n')}`,
      'with other paths': STOCK.replace('/usr/sbin', '/opt/bin').replace(
        '/var/lock/conntrack.lock',
        '/run/sync.lck',
      ),
      'with a search for the program': STOCK.replace(
        '/usr/sbin/conntrackd',
        '$(command -v conntrackd)',
      ),
      'with log lines': withLine(`echo "$(date +%F); ip" >>/var/log/ha 2>&1 # ${ROUTE}`),
      'with functions': 'run() { "$@" || logger failed; }\nrun sudo timeout 5 conntrackd \\\n -c',
      'with defaults': `[ -r /etc/default/ha ] && . /etc/default/ha\n"\${CT:-conntrackd}" -c`,
      'with a choice of paths': 'if true; then CT=/opt/conntrackd; else CT=conntrackd; fi; $CT -c',
      'with systemctl': 'pidof conntrackd >/dev/null || systemctl restart conntrackd.service',
      'that calls the stock script': `#!/usr/bin/env bash\nset -eu\nexec bash ${USUAL} "$1"`,
      'that calls itself': 'conntrackd -c || "$0" primary',
    }),
  )('%s', async (_, script) => {
    expect(await migrate(site({ [HOOK]: script }))).toEqual({ isDisabled: true, notes: '' });
  });

  it.each([`/bin/sh ${USUAL} primary`, "/bin/sh -c 'conntrackd -c; conntrackd -R'"])(
    'as %s',
    async (command) => {
      expect((await migrate(site({}, `notify_master "${command}" root`))).isDisabled).toBe(true);
    },
  );
});

describe('a script with the usual name stays enabled', () => {
  const notify = `notify_master "${USUAL} primary"`;

  it.each([
    ['without calls', withLine(ROUTE).replace(/\$CONNTRACKD_BIN .*/g, ':'), /^$/],
    ['with a function that is not used', `old() { conntrackd -c; }\n${ROUTE}`, /^$/],
    ['that restarts another service', 'service dnsmasq restart', /^$/],
    ['as a binary', readFileSync('/bin/true'), /conf:\d+: .*primary-backup.sh is a binary/],
    ['in Python', '#!/usr/bin/python3\n# no conntrackd\nprint(1)', /is not a shell script/],
    ['above the size limit', '#'.repeat(2 ** 20 + 1), /is larger than 1 MiB/],
    ['with an unknown command', '$(cat /run/next)', /sh:1: the command is known only/],
    ['with endless recursion', '"$0" x "$@"; "$0" y "$@"', /run each other too often/],
  ])('%s', async (_, script, note) => {
    expect(await migrate(site({ [USUAL]: script }, notify))).toEqual({
      isDisabled: false,
      notes: expect.stringMatching(note),
    });
  });

  it('if it is missing, or a FIFO', async () => {
    const root = site({}, 'notify /absent/primary-backup.sh\nnotify_stop /primary-backup.sh');
    execFileSync('mkfifo', [join(root, 'primary-backup.sh')]);
    expect(await migrate(root)).toEqual({
      isDisabled: false,
      notes: expect.stringMatching(/does not exist.*not a regular file/s),
    });
  });

  it("if conntrackd is raftwall's wrapper", async () => {
    const wrapper = readFileSync(
      join(import.meta.dirname, '../../../../deploy/conntrackd/conntrackd'),
    );
    const root = site({ [USUAL]: withLine(ROUTE), '/usr/sbin/conntrackd': wrapper }, notify);
    expect(await migrate(root)).toEqual({ isDisabled: false, notes: '' });
  });

  it('if conntrackd replicates nothing', async () => {
    const root = site({ [USUAL]: withLine(ROUTE), [CONNTRACKD]: 'General { }' }, notify);
    expect((await migrate(root)).isDisabled).toBe(false);
  });
});

describe('init refuses, and names the line', () => {
  it.each([
    ROUTE,
    `conntrackd -c && ${ROUTE}`,
    `logger "$(${ROUTE})"`,
    `cat <<END\n\`${ROUTE}\`\nEND`,
    `trap '${ROUTE}' EXIT`,
    `CONNTRACKD_BIN=ip; $CONNTRACKD_BIN link set eth2 up`,
    `[ -e /run/debug ] && DRY=echo; $DRY ${ROUTE}`,
    'echo 1 >/proc/sys/net/ipv4/ip_forward',
    'echo MASTER | tee /run/state',
    'rm -f $CONNTRACKD_LOCK /run/standby',
    'systemctl restart conntrackd dnsmasq',
    'curl -u admin:hunter2 localhost',
  ])('of an added action: %j', async (line) => {
    const text = await refusal(
      site({ [USUAL]: withLine(line) }, `notify_master "${USUAL} primary"`),
    );
    expect(text).toContain(`own action: ${USUAL}:${ADDED + Number(line.includes('\n'))}: `);
    expect(text).not.toContain('hunter2');
  });

  it.each([
    ['. /site/more', '/site/more'],
    ['/site/logger', '/site/logger'],
    ['/site/conntrackd', '/site/conntrackd'],
    ['logger', '/usr/local/bin/logger'],
  ])('of an action behind %s', async (line, file) => {
    expect(await refusal(site({ [HOOK]: withLine(line), [file]: ROUTE }))).toContain(
      `own action: ${file}:1: ip`,
    );
  });

  it.each([
    `${USUAL} "$1"`,
    `. ${USUAL}`,
    '"$(dirname "$(readlink -f "$0")")/primary-backup.sh" primary',
    `cd "\${0%/*}" && ./primary-backup.sh primary`,
    `su root -c "${USUAL} primary"`,
    `flock /run/ha ${USUAL} primary &`,
    'on_primary() { conntrackd -c; }; on_$2',
    'retry() { shift; "$@"; }; retry 3 conntrackd -c',
    `CT=(conntrackd -C /x); "\${CT[@]}" -c`,
    'a() { $X; }; b() { $X; }; c() { $X; }; "$0" x "$@"; "$0" y "$@"; /site/primary-backup.sh',
    '$CONNTRACKD -c',
    'if conntrackd -s; then',
  ])('of a call: %s', async (line) => {
    expect(await refusal(site({ [HOOK]: `${ROUTE}\n${line}\n` }))).toContain(
      `uses conntrackd: ${HOOK}:2: `,
    );
  });

  it.each(['run-parts /site/d', 'for f in /site/d/*; do "$f" "$@"; done'])(
    'in a directory: %s',
    async (line) => {
      expect(await refusal(site({ [HOOK]: line, '/site/d/10-sync': 'conntrackd -c' }))).toContain(
        'uses conntrackd: /site/d/10-sync:1',
      );
    },
  );

  it.each([
    ['Python', `#!/usr/bin/env python3\nrun(["${USUAL}", state])`, `${HOOK}:2`],
    ['a binary', '\x7fELF\0conntrackd -c\0', `${MAIN}:2`],
  ])('in %s', async (_, script, place) => {
    expect(await refusal(site({ [HOOK]: script }))).toContain(`uses conntrackd: ${place}`);
  });

  it.each([
    ['track_script', 'vrrp_script sync {\nscript "killall -0 conntrackd"\n}\n'],
    ['track_script', 'vrrp_script sync {\nscript "/usr/bin/test -S /var/run/conntrackd.ctl"\n}\n'],
    ['track_script', 'vrrp_script sync {\nscript "test -f /run/sync.lck"\n}\n'],
    ['track_script', 'vrrp_script sync {\nscript "pgrep -F /run/conntrackd.pid"\n}\n'],
    [
      'track_script',
      'vrrp_script sync {\nscript "bash -c \'[[ -e /var/lock/conntrack.lock ]]\'"\n}\n',
    ],
    ['track_process', 'vrrp_track_process sync {\nprocess conntrackd\n}\n'],
  ])('of a %s that would fail without conntrackd', async (list, head) => {
    expect(await refusal(site({}, `${list} {\nsync\n}`, head))).toContain(
      `${MAIN}:2: the check sync uses conntrackd`,
    );
    expect((await init(site({}, '', head))).code).toBe(0);
  });

  it('in a flush, which only a commit of conntrackd made up for', async () => {
    const text = await refusal(site({ [HOOK]: `${ROUTE}\nconntrack -F\n` }));
    expect(text).toContain(`${HOOK}:2: conntrack -F, which would delete the replicated flows`);
  });

  it('without writing a file in a dry run', async () => {
    const root = site({ [HOOK]: withLine(ROUTE) });
    expect((await init(root, '--dry-run')).code).toBe(1);
    expect(readdirSync(join(root, 'etc/keepalived'))).toEqual(['keepalived.conf']);
  });
});

describe('trial abort', () => {
  const script = `CT=conntrackd\n${ROUTE}\nif true; then\n  $CT \\\n -c\nfi\nlogger done\n${USUAL} "$1"\n`;
  const lines =
    /back into \/site\/notify.*\s+line 1: CT=conntrackd\s+line 3: if true; then\s+line 4: \$CT \\\s+line 5: -c\s+line 6: fi\s+line 8: \/site\/primary-backup.sh "\$1"\n/;

  it('lists the lines that were removed in several rounds', async () => {
    const root = site({ [HOOK]: script });
    await refusal(root);
    writeFileSync(join(root, HOOK), script.replace(USUAL, '# $&'));
    await refusal(root);
    writeFileSync(join(root, HOOK), `${ROUTE}\nlogger done\n`);
    await init(root);
    expect(await abort(root, '--dry-run')).toMatch(lines);
    expect(await abort(root)).toMatch(lines);
  });

  it('lists a notify line that was replaced during the trial', async () => {
    const root = site({ [HOOK]: script });
    expect(await init(root, '--trial')).toEqual({
      code: 0,
      text: expect.stringContaining(`own action: ${HOOK}:2: ip`),
    });
    writeFileSync(join(root, MAIN), readFileSync(join(root, MAIN), 'utf8').replace(HOOK, '/new'));
    expect(await abort(root)).toContain(`line 2: notify_master "${HOOK} primary"`);
  });

  it('asks for nothing if the calls are in place, and deletes its record', async () => {
    const root = site({ [HOOK]: script });
    await init(root, '--trial');
    expect(existsSync(join(root, RECORD))).toBe(true);
    writeFileSync(join(root, HOOK), script.replace(ROUTE, 'ip link\nip rule'));
    expect(await abort(root)).not.toContain(HOOK);
    expect(existsSync(join(root, RECORD))).toBe(false);
  });

  it('without a record, reports that nothing commits the cache', async () => {
    const root = site({ [HOOK]: ROUTE });
    await init(root);
    expect(await abort(root)).toContain(`primary-backup.sh from ${HOOK} now`);
  });

  it('names a damaged record', async () => {
    const root = site({ [HOOK]: ROUTE, [RECORD]: '[{}]' });
    await init(root);
    expect(await abort(root)).toContain(`${RECORD} is damaged`);
  });
});
