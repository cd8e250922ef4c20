import { type ChildProcess, execFileSync, spawn } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { EventEmitter, once } from 'node:events';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import {
  type AddressSource,
  keepalivedConfig,
  TrackFile,
  VrrpFifo,
  VrrpFollower,
} from '../../src/index.ts';

export const VIPS = ['10.99.0.100', '10.99.1.100'];

/** The addresses of a namespace, by `ip monitor`. */
class NamespaceAddresses implements AddressSource {
  readonly #namespace: string;
  readonly #monitor: ChildProcess;
  readonly #listeners = new Set<() => void>();
  #addresses: string[] = [];

  constructor(namespace: string) {
    this.#namespace = namespace;
    this.#monitor = spawn('ip', ['-n', namespace, '-o', 'monitor', 'address'], {
      stdio: ['ignore', 'pipe', 'inherit'],
    });
    createInterface({ input: this.#monitor.stdout! }).on('line', () => this.#read());
    this.#read();
  }

  current(): readonly string[] {
    return this.#addresses;
  }

  onChange(callback: () => void): () => void {
    this.#listeners.add(callback);
    return () => this.#listeners.delete(callback);
  }

  close(): void {
    this.#monitor.kill('SIGKILL');
  }

  #read(): void {
    const text = execFileSync('ip', ['-n', this.#namespace, '-o', 'address'], { encoding: 'utf8' });
    this.#addresses = [...text.matchAll(/inet6? (\S+)/g)].map((match) => match[1]!);
    for (const listener of this.#listeners) listener();
  }
}

/** A node with the real keepalived, and our follower beside it. */
export class VrrpNode {
  readonly directory: string;
  readonly namespace: string;
  readonly track: TrackFile;
  readonly fifo: VrrpFifo;
  readonly follower: VrrpFollower;
  readonly addresses: NamespaceAddresses;
  readonly #log = new EventEmitter();
  #keepalived: ChildProcess | null = null;

  constructor(namespace: string, directory: string) {
    this.namespace = namespace;
    this.directory = directory;
    mkdirSync(directory, { recursive: true });
    this.track = new TrackFile({ path: join(directory, 'state', 'ready') });
    this.track.set(0);
    this.fifo = new VrrpFifo({ path: join(directory, 'state', 'fifo') });
    this.addresses = new NamespaceAddresses(namespace);
    this.follower = new VrrpFollower(
      { instance: { group: 'G1' }, virtualAddresses: VIPS },
      { lines: this.fifo, addresses: this.addresses },
    );
    this.fifo.start();
    this.follower.start();
    writeFileSync(join(directory, 'keepalived.conf'), configOf(join(directory, 'state')));
  }

  startKeepalived(): void {
    const pid = (name: string): string => join(this.directory, `${name}.pid`);
    this.#keepalived = spawn(
      'ip',
      ['netns', 'exec', this.namespace, 'keepalived', '--dont-fork', '--vrrp', '--log-console']
        .concat(['--use-file', join(this.directory, 'keepalived.conf')])
        .concat(['--pid', pid('keepalived'), '--vrrp_pid', pid('vrrp'), '--bfd_pid', pid('bfd')]),
      { stdio: ['ignore', 'pipe', 'pipe'] },
    );
    for (const output of [this.#keepalived.stdout!, this.#keepalived.stderr!]) {
      createInterface({ input: output }).on('line', (line) => this.#log.emit('line', line));
    }
  }

  /** SIGHUP; resolves when keepalived has read its configuration again. */
  async reloadKeepalived(): Promise<void> {
    const reloaded = new Promise<void>((resolve) => {
      this.#log.on('line', (line: string) => line.includes('Reload complete') && resolve());
    });
    this.#keepalived?.kill('SIGHUP');
    await reloaded;
  }

  async stopKeepalived(): Promise<void> {
    if (this.#keepalived === null) return;
    const ended = once(this.#keepalived, 'exit');
    this.#keepalived.kill('SIGTERM');
    await ended;
    this.#keepalived = null;
  }

  async close(): Promise<void> {
    await this.stopKeepalived();
    this.follower.stop();
    this.fifo.stop();
    this.addresses.close();
  }
}

/** Two nodes on two wires. */
export class VrrpPair {
  readonly nodes: readonly [VrrpNode, VrrpNode];
  readonly #root = mkdtempSync(join(tmpdir(), 'raftwall-vrrp-'));

  constructor() {
    const prefix = `rw${randomBytes(2).toString('hex')}-`;
    const [a, b] = [`${prefix}ka`, `${prefix}kb`] as const;
    ip('netns', 'add', a);
    ip('netns', 'add', b);
    for (const namespace of [a, b]) ip('-n', namespace, 'link', 'set', 'lo', 'up');
    for (const link of [0, 1]) {
      const device = `eth${link}`;
      ip('-n', a, 'link', 'add', device, 'type', 'veth', 'peer', device, 'netns', b);
      for (const [i, namespace] of [a, b].entries()) {
        ip('-n', namespace, 'address', 'add', `10.99.${link}.${i + 1}/24`, 'dev', device);
        ip('-n', namespace, 'link', 'set', device, 'up');
      }
    }
    this.nodes = [new VrrpNode(a, join(this.#root, 'a')), new VrrpNode(b, join(this.#root, 'b'))];
  }

  async close(): Promise<void> {
    await Promise.all(this.nodes.map((node) => node.close()));
    for (const node of this.nodes) ip('netns', 'delete', node.namespace);
    rmSync(this.#root, { recursive: true });
  }
}

function ip(...args: string[]): void {
  execFileSync('ip', args, { stdio: ['ignore', 'ignore', 'inherit'] });
}

function configOf(state: string): string {
  return keepalivedConfig({
    ...{ mode: 'follow', index: 1, advertIntervalMs: 300, firstRouterId: 51 },
    // Nobody renews the track files here.
    checksLiveness: false,
    fifo: join(state, 'fifo'),
    groups: [
      {
        ...{ kind: 'GROUP', name: 'G1', trackFile: join(state, 'ready') },
        addresses: VIPS.map((address, i) => ({ address, prefixLength: 24, device: `eth${i}` })),
      },
    ],
  });
}
