import { execFile, execFileSync } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { withNamespace } from '@raftwall/netlink';
import { SetTable } from '@raftwall/replicator/sets';
import { SetEngine } from '../../src/sets/set-engine.ts';

const ip = async (...args) =>
  (await promisify(execFile)('ip', ['netns', ...args], { maxBuffer: 1 << 26 })).stdout;

/** A real kernel and the engine of its sets. */
class SetHost {
  name = `rw-sets-${randomUUID().slice(0, 8)}`;
  directory = mkdtempSync(join(tmpdir(), 'raftwall-sets-'));
  boot = 'first';
  engine = null;
  reports = [];
  warnings = [];
  changesFile = join(this.directory, 'uncommitted-sets');
  /** The table on its disk, while it has no quorum. */
  stored = null;
  /** The messages that wait while it is cut off. */
  held = null;

  constructor(site) {
    this.site = site;
  }

  sh = (script) => ip('exec', this.name, 'sh', '-ec', script);
  /** The engines see none of the script's steps, as when they fall between two checks. */
  shUnseen = (script) =>
    execFileSync('ip', ['netns', 'exec', this.name, 'sh', '-ec', script], { timeout: 60_000 });
  nft = (script) => ip('exec', this.name, 'nft', script);

  start() {
    const { site, name: node, boot: kernelIncarnation, changesFile } = this;
    const onMessage = (it) => {
      if (it.kind === 'reports') this.reports = it.reports;
      else if (it.kind === 'warning') this.warnings.push(it.message);
      else if (it.kind === 'verified') this.onVerified(it.counts);
      else setImmediate(() => this.overLink(() => site.commit(it.batch)));
    };
    const [namespace, positionsFile] = [`/run/netns/${node}`, join(this.directory, 'sets.json')];
    withNamespace(namespace, () => {
      this.engine = new SetEngine(
        { node, kernelIncarnation, changesFile, positionsFile, namespace },
        onMessage,
      );
      this.engine.onMessage({ kind: 'names', names: site.names });
    });
    this.engine.onMessage({ kind: 'clock', offsetMs: 1e12 });
    this.#shareTable();
  }

  #shareTable() {
    const { site, stored, engine } = this;
    engine.onMessage({ kind: 'quorum', hasQuorum: stored === null });
    engine.onMessage({ kind: 'table', table: site.table.pack(), index: site.index, ...stored });
  }

  async stop() {
    await this.engine?.save();
    this.crash();
  }

  crash() {
    this.engine?.close();
    this.engine = null;
  }

  loseQuorum() {
    this.held = [];
    this.stored = { table: this.site.table.pack(), index: this.site.index, isStored: true };
    this.engine.onMessage({ kind: 'quorum', hasQuorum: false });
  }

  /** After a start without a quorum. The messages of earlier runs are lost. */
  catchUp() {
    this.held = null;
    this.stored = null;
    this.#shareTable();
  }

  verify(timeoutMs = 60_000) {
    return new Promise((resolve) => {
      this.onVerified = resolve;
      this.engine.onMessage({ kind: 'verify', timeoutMs });
    });
  }

  overLink(deliver) {
    if (this.held) this.held.push(deliver);
    else deliver();
  }

  reconnect() {
    while (this.held.length > 0) this.held.shift()();
    this.held = null;
  }
}

/** Two firewalls with a log in memory. @param script creates the sets on each */
export async function setSite({ onTestFinished }, names, script) {
  const site = {
    ...{ names, table: new SetTable(), index: 0 },
    commit(batch) {
      const applied = {
        kind: 'applied',
        batch,
        index: ++site.index,
        members: hosts.map(({ name }) => name),
      };
      site.table.apply(batch, applied.index, applied.members);
      for (const it of hosts) it.overLink(() => it.engine?.onMessage(applied));
    },
  };
  const hosts = [new SetHost(site), new SetHost(site)];
  onTestFinished(async () => {
    for (const it of hosts) {
      await it.stop();
      await ip('delete', it.name);
      rmSync(it.directory, { recursive: true });
    }
  });
  for (const it of hosts) await ip('add', it.name);
  await Promise.all(
    hosts.map((it) => it.sh(`ip link set lo up\n${script}`).then(() => it.start())),
  );
  const settle = async () => {
    for (const it of [...hosts, ...hosts]) if (it.engine && !it.held) await it.verify();
  };
  await settle();
  return { a: hosts[0], b: hosts[1], site, settle };
}
