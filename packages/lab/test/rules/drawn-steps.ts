import { rmSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect } from 'vitest';
import {
  afterLoad,
  bannableHosts,
  drawFile,
  firstFile,
  freshRules,
  lateInterface,
  otherPrograms,
  textOf,
  verdictCommand,
  withBans,
} from './drawn-site.ts';
import { patience } from './lone-firewall.ts';
import { hosts, ports } from './probed-path.ts';

/** Takes drawn steps on a firewall, and keeps what its kernel should have. */
export class DrawnSteps {
  confirmed = freshRules(firstFile);
  /** The rules of an unconfirmed change. */
  pending = null;
  /** The boot could not load the confirmed rules. */
  isBlocked = false;
  programs = [];
  #verdictAtLoad = null;
  #revisions = [];
  #hasInterface = false;
  /** The kernel's rule has the index of an interface that has gone. */
  #mayHaveOldIndex = false;
  #hasRevision = false;

  constructor(firewall, random) {
    this.firewall = firewall;
    this.random = random;
  }

  /** @returns the name of a method that can run now */
  draw() {
    const always = {
      interface: 2,
      program: 1,
      restart: 0.7,
      boot: 0.7,
      lostDirectory: 0.4,
      fullDisk: 0.4,
    };
    const withRules = this.isBlocked ? {} : { ban: 4, unban: 1, verdict: 1.5, byHand: 1.5 };
    const ofChange = this.pending
      ? { cancel: 5, confirm: 4, diff: 1 }
      : { apply: 7, applyAtOnce: 2, deadline: 1, rollback: 1.5, diff: 1.5, outage: 0.2 };
    const weights = Object.entries({ ...always, ...withRules, ...ofChange });
    let left = this.random.next() * weights.reduce((sum, [, it]) => sum + it, 0);
    for (const [name, weight] of weights) {
      left -= weight;
      if (left < 0) return name;
    }
    return 'diff';
  }

  async apply() {
    const file = this.#drawFile();
    await this.#change(file, () => this.firewall.apply(textOf(file), '--confirm-within', '1h'));
  }

  async applyAtOnce() {
    const file = this.#drawFile();
    await this.#change(file, () => this.firewall.apply(textOf(file), '--yes'));
    if (this.pending) this.#noteConfirmation();
  }

  async rollback() {
    if (this.#revisions.length === 0) return;
    const [revision, file] = this.random.pick([...this.#revisions.entries()].slice(-15));
    const words = ['rules', 'rollback', `${revision + 1}`, '--confirm-within', '1h'];
    await this.#change(file, () => this.firewall.raftwall(...words));
  }

  async confirm() {
    await this.firewall.raftwall('rules', 'confirm');
    this.#noteConfirmation();
  }

  async cancel() {
    await this.firewall.raftwall('rules', 'cancel');
    this.#noteUndo();
  }

  async deadline() {
    const file = this.#drawFile();
    // On a busy machine, the time is over before the command has its result.
    const unlessOver = (error) =>
      /time is over|undone while/.test(error.stdout + error.stderr) ? '' : Promise.reject(error);
    await this.#change(file, () =>
      this.firewall.apply(textOf(file), '--confirm-within', '1s').catch(unlessOver),
    );
    this.onLoaded();
    await this.#awaitUndo();
  }

  /** `--yes` must not confirm rules that stop all sessions. */
  async outage() {
    if (this.isBlocked) return;
    const close = await this.firewall.path.openSessions(8);
    try {
      const count = async () =>
        (await this.firewall.raftwall('flows')).match(/ESTABLISHED/g)?.length;
      await expect.poll(count, patience).toBeGreaterThanOrEqual(8);
      await sleep(1_000);
      const file = { ...this.confirmed.file, needsInterface: false, dropsSessions: true };
      this.onLoaded(afterLoad(this.confirmed, file));
      await expect(this.firewall.apply(textOf(file), '--yes')).rejects.toThrow();
      expect(await this.firewall.nft('list table inet fw')).not.toContain('meta l4proto tcp drop');
    } finally {
      await close();
    }
    await this.firewall.sh('conntrack -D -p tcp 2>/dev/null || true');
  }

  async diff() {
    const { file, byHand } = this.confirmed;
    const text = textOf({ ...file, needsInterface: file.needsInterface && this.#hasInterface });
    const printed = await this.firewall.diff(text);
    if (this.pending || this.isBlocked || !this.#hasRevision) return;
    for (const it of byHand) expect(printed).toContain(`+ inet fw forward: ${it}`);
    if (byHand.length === 0 && !this.#mayHaveOldIndex)
      expect(printed).not.toMatch(/[-+~?] inet fw/);
  }

  async ban() {
    const { file, bans } = this.#current;
    const free = bannableHosts.filter((it) => ![...file.ranges, ...bans].includes(it));
    if (free.length === 0) return;
    const host = this.random.pick(free);
    const options = this.random.pick(['', 'timeout 1h', 'timeout 50d comment "a, b } : c"']);
    await this.firewall.nft(`add element inet fw banned { ${host} ${options} }`);
    this.#changeBans((it) => [...new Set([...it, host])]);
  }

  async unban() {
    if (this.#current.bans.length === 0) return;
    const host = this.random.pick(this.#current.bans);
    // On a plain firewall too, nft 1.0.6 can fail to delete the end of a range that it has merged.
    if ((await this.firewall.nft('list set inet fw banned')).includes(`-${host}`)) return;
    await this.firewall.nft(`delete element inet fw banned { ${host} }`);
    this.#changeBans((it) => it.filter((other) => other !== host));
  }

  async verdict() {
    const verdict = this.#current.verdict === 'drop' ? 'accept' : 'drop';
    await this.firewall.nft(verdictCommand(verdict));
    this.#current = { ...this.#current, verdict };
  }

  async byHand() {
    const { random } = this;
    const rule = `ip saddr ${random.pick(hosts)} udp dport ${random.pick(ports)} ${random.pick(['accept', 'drop'])}`;
    await this.firewall.nft(`insert rule inet fw forward ${rule}`);
    this.#current = { ...this.#current, byHand: [...this.#current.byHand, rule] };
  }

  async program() {
    const name = this.random.pick(Object.keys(otherPrograms));
    await this.firewall.sh(otherPrograms[name]);
    this.programs = [...new Set([...this.programs, name])];
  }

  async interface() {
    this.#hasInterface = !this.#hasInterface;
    const command = this.#hasInterface
      ? `add ${lateInterface} type bridge`
      : `delete ${lateInterface}`;
    await this.firewall.namespace.ip([`link ${command}`]);
    this.#mayHaveOldIndex ||= !this.#hasInterface;
    this.#noteRetry();
  }

  async restart() {
    await this.firewall.stopDaemon(this.random.pick(['SIGKILL', 'SIGTERM']));
    await this.firewall.startDaemon();
    this.#noteUndo();
  }

  async boot() {
    [this.pending, this.programs, this.#hasInterface] = [null, [], false];
    this.confirmed = freshRules(this.confirmed.file);
    this.isBlocked = this.confirmed.file.needsInterface;
    this.#mayHaveOldIndex = false;
    await this.firewall.boot();
    await this.firewall.startDaemon();
  }

  async lostDirectory() {
    await this.firewall.stopDaemon('SIGKILL');
    rmSync(this.firewall.dataDirectory, { recursive: true });
    this.#revisions = [];
    await (this.random.chance(0.5) ? this.boot() : this.restart());
  }

  /** An undo needs no disk, and no change stays that could not save its way back. */
  async fullDisk() {
    const { firewall } = this;
    if (this.pending) await firewall.withFullDisk(() => this.cancel());
    await firewall.withFullDisk(async () => {
      const file = { ...this.#drawFile(), needsInterface: false, open: [7] };
      // The daemon may free a page meanwhile. The restart must then undo the change.
      const applied = firewall.apply(textOf(file), '--confirm-within', '1h');
      if (await applied.catch(() => null)) this.onLoaded(afterLoad(this.confirmed, file));
    });
    // The log may have needed the disk too.
    await this.restart();
  }

  get #current() {
    return this.pending ?? this.confirmed;
  }

  set #current(rules) {
    if (this.pending) this.pending = rules;
    else this.confirmed = rules;
  }

  #drawFile() {
    const file = drawFile(this.random, this.confirmed.file);
    return this.random.chance(0.1) ? this.confirmed.file : file;
  }

  async #change(file, command) {
    if (file.needsInterface && !this.#hasInterface)
      return await expect(command()).rejects.toThrow('Interface does not exist');
    if ((await command()).includes('No change')) {
      expect({ ...file, start: '' }).toEqual({ ...this.confirmed.file, start: '' });
      expect(this.confirmed.byHand).toEqual([]);
      return;
    }
    this.pending = afterLoad(this.confirmed, file);
    this.#verdictAtLoad = this.pending.verdict;
  }

  #changeBans(change) {
    this.confirmed = withBans(this.confirmed, change(this.confirmed.bans));
    this.pending &&= withBans(this.pending, change(this.pending.bans));
  }

  async #awaitUndo() {
    const unconfirmed = async () =>
      JSON.parse(await this.firewall.raftwall('rules', '--json')).unconfirmed;
    await expect.poll(unconfirmed, { ...patience, interval: 400 }).toBeNull();
    this.#noteUndo();
  }

  #noteConfirmation() {
    [this.confirmed, this.pending, this.isBlocked] = [this.pending, null, false];
    this.#revisions.push(this.confirmed.file);
    this.#hasRevision = true;
    this.#mayHaveOldIndex &&= this.confirmed.file.needsInterface;
  }

  #noteUndo() {
    const verdict = this.pending?.verdict ?? this.#verdictAtLoad;
    if (verdict !== this.#verdictAtLoad) this.confirmed = { ...this.confirmed, verdict };
    this.pending = null;
    this.#noteRetry();
  }

  #noteRetry() {
    if (this.#hasInterface && !this.pending) this.isBlocked = false;
  }
}
