import { execFileSync } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { AdminClient, NodeTransport } from '@raftwall/admin-api/client';
import { onTestFinished, vi } from 'vitest';
import { run, runQuietly } from '../../src/command.ts';
import { NamespaceSet } from '../../src/namespace.ts';
import { ProbedPath } from './probed-path.ts';

const inCheckout = (path) => fileURLToPath(new URL(`../../../../${path}`, import.meta.url));
export const patience = { timeout: 30_000, interval: 50 };

/** The guard only asks how far the boot has come. */
const systemctl = (marks) => `#!/bin/sh
case "$*" in
  is-system-running) if [ -e ${marks}/booted ]; then echo running; else echo starting; fi ;;
  *is-active\\ network.target) [ -e ${marks}/booted ] ;;
  *is-active\\ nftables.service) [ -e ${marks}/nftables ] ;;
  *Job\\ nftables.service) [ -e ${marks}/booted ] || echo 1 ;;
esac
`;

/** A cluster of one managed firewall, with the package's boot guard and a small disk. A test can take hundreds of steps on it. */
export class LoneFirewall {
  namespaces = new NamespaceSet();
  root = mkdtempSync(join(tmpdir(), 'raftwall-rules-'));
  log = '';
  daemon = null;
  #boots = 0;

  /** @param bootRules of the nftables.conf that the setup has taken over */
  static async start(bootRules) {
    const firewall = new LoneFirewall();
    onTestFinished(({ task }) => firewall.#remove(task.result?.state === 'fail'));
    firewall.#install(bootRules);
    firewall.path = await ProbedPath.create(firewall.namespaces, 'fw');
    await firewall.boot();
    await firewall.startDaemon();
    return firewall;
  }

  get dataDirectory() {
    return join(this.root, 'disk/var/lib/raftwall');
  }

  get #config() {
    return join(this.root, 'etc/raftwall/raftwall.yaml');
  }

  write(path, text, mode = 0o644) {
    const file = join(this.root, path);
    mkdirSync(dirname(file), { recursive: true });
    writeFileSync(file, text, { mode });
    return file;
  }

  nft(command) {
    return this.namespace.exec('nft', [command]);
  }

  sh(script) {
    return this.namespace.exec('sh', ['-ec', script]);
  }

  raftwall(...words) {
    const socket = join(this.root, 'run/api.sock');
    return run(inCheckout('packages/cli/bin/raftwall'), ['--socket', socket, ...words], {
      timeoutMs: 200_000,
    });
  }

  apply(text, ...options) {
    return this.raftwall('rules', 'apply', this.write('site.nft', text), ...options);
  }

  diff(text, ...options) {
    return this.raftwall('rules', 'diff', this.write('other.nft', text), ...options);
  }

  async problems() {
    const { health } = JSON.parse(await this.raftwall('status', '--json'));
    return health.problems.filter(({ code }) => /rules|settings/.test(code));
  }

  /** A power cut, and a boot up to the start of raftwalld. */
  async boot() {
    await this.stopDaemon('SIGKILL');
    if (this.namespace) this.namespaces.delete(this.namespace);
    rmSync(join(this.root, 'run'), { recursive: true, force: true });
    mkdirSync(join(this.root, 'run'));
    this.namespace = await this.namespaces.create(`fw${++this.#boots}`);
    await this.sh(`PATH=${this.root}/bin:$PATH guard rules >>${this.root}/run/guard.log 2>&1`);
    if (existsSync(join(this.root, 'run/raftwall-rules')))
      mkdirSync(join(this.root, 'run/raftwall-rules/daemon'), { recursive: true });
    await this.path.attach(this.namespace);
    await this.namespace.exec('nft', ['-f', join(this.root, 'etc/nftables.conf')]).then(
      () => this.write('run/nftables', ''),
      () => undefined,
    );
    this.write('run/booted', '');
  }

  async startDaemon() {
    const program = inCheckout('packages/daemon/bin/raftwalld');
    const env = { ...process.env, PATH: `${this.root}/bin:${process.env['PATH']}` };
    const daemon = this.namespace.spawn(program, ['--config', this.#config], { env });
    this.daemon = daemon;
    daemon.stderr.on('data', (it) => {
      this.log = (this.log + it).slice(-20_000);
    });
    const socketPath = join(this.root, 'run/api.sock');
    const client = new AdminClient(new NodeTransport({ socketPath }));
    await vi.waitUntil(async () => (await client.status().catch(() => null))?.quorum, patience);
  }

  async stopDaemon(signal) {
    const { daemon } = this;
    this.daemon = null;
    if (daemon?.exitCode === null && daemon.kill(signal)) await once(daemon, 'exit');
    rmSync(join(this.root, 'run/api.sock'), { force: true });
  }

  /** Both copies of the ruleset and the data directory are on that disk. */
  async withFullDisk(work) {
    const filler = join(this.root, 'disk/filler');
    const free = await run('df', ['--output=avail', '--block-size=1', join(this.root, 'disk')]);
    await run('fallocate', ['--length', free.trim().split(/\s+/).at(-1), filler]).catch(() =>
      runQuietly('dd', ['if=/dev/zero', `of=${filler}`, 'bs=4096']),
    );
    try {
      await work();
    } finally {
      rmSync(filler, { force: true });
    }
  }

  #install(bootRules) {
    const { root } = this;
    const [disk, bootDirectory] = [join(root, 'disk'), join(root, 'etc/raftwall/boot')];
    mkdirSync(disk);
    execFileSync('mount', ['-t', 'tmpfs', '-o', 'size=160M', 'none', disk]);
    for (const it of [bootDirectory, join(disk, 'boot')]) mkdirSync(it, { recursive: true });
    execFileSync('mount', ['--bind', join(disk, 'boot'), bootDirectory]);
    const guard = readFileSync(inCheckout('deploy/systemd/guard'), 'utf8')
      .replace(/(?<=[\s=])\/(?=etc\/|run\/)/g, `${root}/`)
      .replaceAll('/var/lib/raftwall', this.dataDirectory);
    this.write('bin/guard', guard, 0o755);
    this.write('bin/systemctl', systemctl(join(root, 'run')), 0o755);
    this.write('etc/nftables.conf', `include "${bootDirectory}/rules.nft"\n`);
    this.write('etc/raftwall/boot/rules.nft', bootRules);
    this.write('disk/var/lib/raftwall/rules/confirmed.nft', bootRules);
    this.write(
      'etc/raftwall/raftwall.yaml',
      `cluster: { name: one, timing: fast, members: [{ id: fw1, address: "127.0.0.1:7650" }] }
node: { id: fw1, dataDir: ${this.dataDirectory} }
peers: { insecure: true }
api: { socket: ${root}/run/api.sock }
rules: { managed: true }
`,
    );
  }

  async #remove(hasFailed) {
    if (hasFailed) console.error(this.log);
    await this.stopDaemon('SIGKILL');
    this.path?.close();
    this.namespaces.remove();
    for (const it of ['etc/raftwall/boot', 'disk'])
      runQuietly('umount', ['--lazy', join(this.root, it)]);
    rmSync(this.root, { recursive: true, force: true });
  }
}
