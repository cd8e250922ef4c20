import { type ChildProcess, execFileSync, spawn, spawnSync } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import {
  copyFileSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { expectPages } from './pages.ts';
import { ScratchRoot } from './scratch-root.ts';

const REPOSITORY = fileURLToPath(new URL('../..', import.meta.url));
const CONFIG = '/etc/raftwall/raftwall.yaml';
const MODULES = '/usr/lib/raftwall/node_modules';
/** dpkg sets these for a maintainer script. */
const MAINTAINER_SCRIPT = ['DPKG_MAINTSCRIPT_PACKAGE=raftwall', 'DPKG_MAINTSCRIPT_NAME=postinst'];

const run = (file: string, ...args: string[]): string =>
  execFileSync(file, args, { encoding: 'utf8', stdio: 'pipe', cwd: REPOSITORY });

let directory: string;
let deb: string;

beforeAll(() => {
  directory = mkdtempSync(join(tmpdir(), 'raftwall-deb-'));
  run('bash', 'deploy/packages/build.sh', '--no-build', '--fast', '--output', directory, 'deb');
  deb = join(directory, readdirSync(directory).find((name) => name.endsWith('.deb'))!);
});

afterAll(() => rmSync(directory, { recursive: true }));

/** The same package with a higher version. @param conffile one that it has too, as earlier releases did */
function newer(revision: number, conffile?: string): string {
  const unpacked = join(directory, `newer-${revision}`);
  run('dpkg-deb', '--raw-extract', deb, unpacked);
  const control = join(unpacked, 'DEBIAN/control');
  const text = readFileSync(control, 'utf8');
  writeFileSync(control, text.replace(/^Version: (.*)-1$/m, `Version: $1-${revision}`));
  if (conffile) {
    run('install', '-D', '-m644', '/dev/null', join(unpacked, conffile));
    writeFileSync(join(unpacked, 'DEBIAN/conffiles'), `${conffile}\n`);
  }
  const file = join(directory, 'newer.deb');
  run('dpkg-deb', '--root-owner-group', '-Znone', '--build', unpacked, file);
  return file;
}

describe('the Debian package', () => {
  it('has no error that lintian knows', () => {
    const { status, stdout } = spawnSync('lintian', ['--no-cfg', '--fail-on', 'error', deb], {
      encoding: 'utf8',
    });
    expect(stdout).not.toMatch(/^E:/m);
    expect(stdout).not.toMatch(/manual|groff/);
    expect(status).toBe(0);
    const files = run('dpkg-deb', '--contents', deb);
    for (const page of ['raftwall', 'raftwalld']) {
      expect(files).toContain(`./usr/share/man/man8/${page}.8.gz\n`);
    }
  });

  it('has its own Node.js, the dashboard and what else runs, and nothing that builds or tests', () => {
    expect(run('dpkg-deb', '--field', deb, 'Depends')).not.toContain('nodejs');
    const files = run('dpkg-deb', '--contents', deb);
    expect(files).toContain('./usr/lib/raftwall/bin/node\n');
    expect(files).toContain('./usr/share/doc/raftwall/LICENSE.node\n');
    for (const name of [
      '@raftwall/daemon',
      '@raftwall/cli',
      'raft-ts',
      'koffi',
      'classic-level',
      'fastify',
    ])
      expect(files).toContain(`.${MODULES}/${name}/`);
    expect(files).not.toMatch(/\/(vitest|typescript|@biomejs|lerna)\//);
    expect(files).not.toContain('/testing/');
    expect(files).not.toContain('./usr/sbin/conntrackd');
  });

  it('has the licenses of the libraries that are compiled or bundled into it', () => {
    const root = join(directory, 'licenses');
    run('dpkg-deb', '--extract', deb, root);
    const read = (name: string): string =>
      readFileSync(join(root, 'usr/share/doc/raftwall', name), 'utf8');
    const copyright = read('copyright');
    for (const text of ['The LevelDB Authors', 'snappy/COPYING', 'node-addon-api', 'uplot'])
      expect.soft(copyright.includes(text), text).toBe(true);
    const bundle = join(root, MODULES, '@raftwall/daemon/dist');
    const bundled = run(
      'grep',
      '-rhoP',
      '--include=*.cjs',
      '^// \\K.*node_modules/(@[^/]+/)?[^/]+',
      bundle,
    );
    for (const module of new Set(bundled.trim().split('\n')))
      expect(copyright.includes(`Files: usr/lib/raftwall/${module}/*`), module).toBe(true);
  });

  it('forgets at a boot what keepalived was told before it, and at no other time', () => {
    const root = join(directory, 'booted');
    const state = join(root, 'var/lib/raftwall/keepalived');
    mkdirSync(state, { recursive: true });
    mkdirSync(join(root, 'etc'));
    writeFileSync(join(root, 'etc/passwd'), 'raftwall:x:999:999::/:/bin/false\n');
    writeFileSync(join(root, 'etc/group'), 'raftwall:x:999:\n');
    for (const name of ['ready', 'ready-red']) writeFileSync(join(state, name), '1\n');
    const rules = join(REPOSITORY, 'deploy/debian/tmpfiles.conf');
    const apply = (...options: string[]): string =>
      run('systemd-tmpfiles', `--root=${root}`, '--create', '--remove', ...options, rules);
    apply();
    expect(readdirSync(state).sort()).toEqual(['fifo', 'ready', 'ready-red']);
    apply('--boot');
    expect(readdirSync(state)).toEqual(['fifo']);
  });
});

describe('the Debian package on a machine without Node.js', () => {
  const namespace = `rwp${randomBytes(3).toString('hex')}`;
  let root: ScratchRoot;
  const install = (file: string): string => {
    copyFileSync(file, join(root.path, 'tmp/raftwall.deb'));
    return root.run('dpkg', '--install', '/tmp/raftwall.deb');
  };

  beforeAll(() => {
    root = new ScratchRoot();
    root.run('sh', '-c', 'rm -f /usr/bin/node /usr/local/bin/node');
    run('ip', 'netns', 'add', namespace);
    run('ip', '-n', namespace, 'link', 'set', 'lo', 'up');
    const rule = '-A FORWARD -m state --state ESTABLISHED -j ACCEPT'.split(' ');
    run('ip', 'netns', 'exec', namespace, 'iptables', '-w', ...rule);
    run('ip', 'netns', 'exec', namespace, 'sysctl', '-qw', 'net.netfilter.nf_conntrack_events=1');
  });

  afterAll(() => {
    run('ip', 'netns', 'delete', namespace);
    root.remove();
  });

  it('installs: programs, user, FIFO, completions, and a unit that systemd understands', () => {
    const conntrackdBefore = root.has('/usr/sbin/conntrackd');
    install(deb);
    expect(root.run('raftwalld', '--version')).toBe(root.run('raftwall', '--version'));
    expect(root.run('id', '-gn', 'raftwall')).toBe('raftwall\n');
    const fifo = root.run('stat', '-c', '%F %U %a', '/var/lib/raftwall/keepalived/fifo');
    expect(fifo).toBe('fifo raftwall 600\n');
    expect(root.run('stat', '-c', '%U %G %a', '/etc/raftwall')).toBe('root raftwall 750\n');
    expect(root.run('bash', '-n', '/usr/share/bash-completion/completions/raftwall')).toBe('');
    const unit = '/lib/systemd/system/raftwalld.service';
    const verified = spawnSync(
      'chroot',
      [root.path, 'systemd-analyze', 'verify', '--man=no', unit],
      {
        encoding: 'utf8',
      },
    );
    expect(verified.stderr.split('\n').filter((line) => line.includes('raftwalld'))).toEqual([]);
    expect(root.has('/usr/sbin/conntrackd')).toBe(conntrackdBefore);
    expect(root.has('/usr/lib/raftwall/conntrackd')).toBe(true);
  });

  it('has the pinned Node.js 24, whichever one built it, and a code cache that fits', () => {
    const node = (code: string): string => root.run('/usr/lib/raftwall/bin/node', '-p', code);
    const script = readFileSync(join(REPOSITORY, 'deploy/packages/node.sh'), 'utf8');
    expect(node('process.versions.node')).toBe(/VERSION=(24\..*\n)/.exec(script)![1]);
    const isRejected = `let script;
      vm.Script = class extends vm.Script { constructor(...args) { script = super(...args); } };
      require('${MODULES}/@raftwall/cli/bin/load-bundle.js')();
      script.cachedDataRejected`;
    expect(node(isRejected)).toBe('false\n');
  });

  it('starts raftwalld from its bundle, with a code cache that fits', () => {
    const spy = `const vm = require('node:vm');
      vm.Script = class extends vm.Script {
        constructor(...args) { console.log('rejected:', super(...args).cachedDataRejected); }
      };`;
    writeFileSync(join(root.path, 'tmp/spy.cjs'), spy);
    const output = root.run(
      'env',
      'NODE_OPTIONS=--require=/tmp/spy.cjs',
      '/usr/sbin/raftwalld',
      '--version',
    );
    expect(new Set(output.match(/^rejected: .*/gm))).toEqual(new Set(['rejected: false']));
  });

  it('names no directory of the builder, where OpenSSL would read its configuration', () => {
    const cache = dirname(run('bash', 'deploy/packages/node.sh'));
    const found = spawnSync('grep', ['-rlF', cache, join(root.path, 'usr/lib/raftwall')]);
    expect([found.status, String(found.stdout)]).toEqual([1, '']);
  });

  it('runs as its user from the installed files alone', async () => {
    writeFileSync(
      join(root.path, CONFIG),
      `cluster: { name: one, members: [{ id: a, address: "127.0.0.1:7650" }] }
node: { id: a }
peers: { insecure: true }
`,
    );
    root.run('install', '-d', '-o', 'raftwall', '-g', 'raftwall', '/run/raftwall');
    const daemon = start();
    const ended = once(daemon, 'exit');
    try {
      await expect.poll(readyOf, { timeout: 60_000, interval: 200 }).toBe(true);
      await expectPages(join(root.path, 'run/raftwall/raftwall.sock'));
    } finally {
      daemon.kill('SIGTERM');
    }
    expect(await ended).toEqual([0, null]);
  });

  it('the service can start where root has run a daemon, as conntrackd -d does', () => {
    const wrapper = (verb: string) => {
      const args = [
        'netns',
        'exec',
        namespace,
        'chroot',
        root.path,
        '/usr/lib/raftwall/conntrackd',
      ];
      const { status, stderr } = spawnSync('ip', [...args, verb], {
        encoding: 'utf8',
        env: root.environment,
      });
      return { status, stderr };
    };
    const others = () => root.run('find', '/var/lib/raftwall', '!', '-user', 'raftwall');
    expect(wrapper('-d')).toEqual({ status: 0, stderr: '' });
    expect(wrapper('-k')).toMatchObject({ status: 0 });
    expect(others()).not.toBe('');
    const unit = readFileSync(join(root.path, 'lib/systemd/system/raftwalld.service'), 'utf8');
    const [, file, args] = /^ExecStartPre=-\+(\S+chown) (.*)$/m.exec(unit)!;
    root.run(file!, ...args!.split(' '));
    expect(others()).toBe('');
  });

  /** With the capability of the unit. */
  function start(): ChildProcess {
    const rights = ['--inh-caps', '--ambient-caps', '--bounding-set'];
    const setpriv = [
      'setpriv',
      ...['--reuid', 'raftwall', '--regid', 'raftwall', '--clear-groups'],
      ...rights.flatMap((option) => [option, '-all,+net_admin']),
    ];
    const args = ['netns', 'exec', namespace, 'chroot', root.path, ...setpriv, 'raftwalld'];
    return spawn('ip', args, { stdio: 'ignore', env: root.environment });
  }

  function readyOf(): boolean {
    const asked = spawnSync('chroot', [root.path, 'raftwall', 'status', '--json'], {
      encoding: 'utf8',
      env: root.environment,
    });
    return asked.status === 0 && (JSON.parse(asked.stdout) as { ready: boolean }).ready;
  }

  it('an upgrade keeps configuration, the sysctls of an earlier release, log and table', () => {
    install(newer(2, '/etc/sysctl.d/60-raftwall.conf'));
    const sysctls = join(root.path, 'etc/sysctl.d/60-raftwall.conf');
    writeFileSync(sysctls, '# mine\n');
    const before = readFileSync(join(root.path, CONFIG), 'utf8');
    const vote = statSync(join(root.path, 'var/lib/raftwall/log/vote')).ino;
    install(newer(3));
    const state = root.run('dpkg', '--status', 'raftwall');
    expect(state).toMatch(/^Status: install ok installed$/m);
    expect(state).toMatch(/^Version: .*-3$/m);
    expect(readFileSync(join(root.path, CONFIG), 'utf8')).toBe(before);
    expect(readFileSync(sysctls, 'utf8')).toBe('# mine\n');
    expect(statSync(join(root.path, 'var/lib/raftwall/log/vote')).ino).toBe(vote);
  });

  it('removing keeps what is not to be had again, purging takes all of it', () => {
    root.run('dpkg', '--remove', 'raftwall');
    expect(root.has('/usr/sbin/raftwalld')).toBe(false);
    expect(root.has(MODULES)).toBe(false);
    expect(root.has(CONFIG)).toBe(true);
    expect(root.has('/var/lib/raftwall/log/vote')).toBe(true);
    root.run('dpkg', '--purge', 'raftwall');
    for (const path of [
      CONFIG,
      '/var/lib/raftwall',
      '/etc/raftwall',
      '/etc/sysctl.d/60-raftwall.conf',
    ])
      expect(root.has(path), path).toBe(false);
    expect(() => root.run('id', 'raftwall')).toThrow(/no such user/);
  });

  it('installs in a chroot without /proc', () => {
    run('umount', join(root.path, 'proc'));
    try {
      install(deb);
    } finally {
      run('mount', '-t', 'proc', 'proc', join(root.path, 'proc'));
    }
    expect(root.run('dpkg', '--status', 'raftwall')).toMatch(/^Status: install ok installed$/m);
  });

  it.each(['abort-upgrade', 'abort-remove', 'abort-deconfigure'])(
    'postinst %s prepares the service again',
    (action) => {
      root.run('rm', '-rf', '/var/lib/raftwall');
      root.run('env', ...MAINTAINER_SCRIPT, '/var/lib/dpkg/info/raftwall.postinst', action);
      expect(root.has('/var/lib/raftwall/keepalived/fifo')).toBe(true);
    },
  );

  it('neither an upgrade nor a reinstallation brings back a deleted file for apt', () => {
    const file = '/etc/apt/apt.conf.d/50raftwall';
    root.run('rm', file);
    install(newer(4));
    root.run('dpkg', '--remove', 'raftwall');
    install(deb);
    expect(root.has(file)).toBe(false);
    root.run('dpkg', '--purge', 'raftwall');
  });

  it('purging empties a disk of its own for the data, and goes on', () => {
    const data = '/var/lib/raftwall';
    root.run('mkdir', data);
    root.run('mount', '-t', 'tmpfs', 'tmpfs', data);
    try {
      install(deb);
      expect(root.has(`${data}/keepalived/fifo`)).toBe(true);
      root.run('dpkg', '--purge', 'raftwall');
      expect(readdirSync(join(root.path, data))).toEqual([]);
    } finally {
      root.run('umount', data);
    }
    expect(root.has('/etc/raftwall')).toBe(false);
    expect(() => root.run('id', 'raftwall')).toThrow(/no such user/);
  });
});
