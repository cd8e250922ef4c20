import { existsSync, readFileSync } from 'node:fs';
import { mkdir, writeFile } from 'node:fs/promises';
import { dirname, join, resolve } from 'node:path';
import { listTables } from '@raftwall/netlink/internal';
import { type Problem, problem, Turns } from '@raftwall/replicator';
import { type BootFiles, bootFilesOf, includesCopy } from '../../config/rules-options.ts';
import { onBeat } from '../../runtime/beat.ts';
import { messageOf } from '../../runtime/failure-text.ts';
import type { Logger } from '../../runtime/logger.ts';
import { coalesced } from '../../runtime/pacing.ts';
import { runTool } from '../../runtime/tool-output.ts';
import { outlineOf } from '../outline.ts';
import { type BootRuleset, Copies, type Copy, contentOf, fingerprintOf } from './copies.ts';
import { GuardLink } from './guard-link.ts';
import { expandedConf } from './taken-over.ts';

export interface BootRulesOptions {
  readonly node: string;
  readonly dataDir: string;
  /** Without one, both copies are in the data directory. */
  readonly configFile: string | undefined;
  /** Identifies this boot. */
  readonly incarnation: string;
}

export interface BootRulesDependencies {
  readonly logger: Logger;
  readonly isManaged: () => boolean;
  /** Runs the work only if the kernel has no unconfirmed change, and keeps changes away meanwhile. */
  readonly whenSettled: (work: () => Promise<void>) => Promise<void>;
  /** The ruleset of `read` has been loaded, by this class or by the boot. It is called once in a boot, before this class ends the block. */
  readonly onLoad: () => void | Promise<void>;
  /** Resolves when the sets of a new load have their replicated elements, such as bans. It takes a few seconds at most. */
  readonly awaitSets: () => Promise<void>;
}

const pollMs = { blocked: 250, files: 2_000 } as const;
const retryMs = 30_000;

/** Keeps the ruleset of the next boot, and loads it if this boot could not. */
export class BootRules {
  /** No confirmed ruleset has been in the kernel in this boot. It stays true after an operator has ended the block. */
  isBlocked = false;
  readonly #options: BootRulesOptions;
  readonly #dependencies: BootRulesDependencies;
  readonly #files: BootFiles;
  readonly #copies: Copies;
  readonly #guard: GuardLink;
  readonly #writes = new Turns();
  readonly #poll = coalesced(() => this.#check());
  #stopPolling: (() => void) | null = null;
  /** It restores the files if both are lost while raftwalld runs. */
  #revision: Copy | null = null;
  #checkedFiles: string | null = null;
  #wrongConf: string | null = null;
  #loadError = 'the load has not been tried yet';
  #triedWith: string | null = null;
  #hasBlock = false;
  #loggedFailure: string | null = null;

  constructor(options: BootRulesOptions, dependencies: BootRulesDependencies) {
    const { dataDir, configFile = join(dataDir, 'rules', 'raftwall.yaml') } = options;
    this.#options = options;
    this.#dependencies = dependencies;
    this.#files = bootFilesOf(configFile, dataDir);
    this.#copies = new Copies(this.#files);
    this.#guard = new GuardLink(resolve(configFile, '../../..'));
  }

  /** A directory for files that should outlast the data directory. It is inside that if the one beside raftwall.yaml is missing. */
  get directory(): string {
    if (this.#dependencies.isManaged()) this.#copies.makeDirectory();
    return dirname(this.#copies.hasSecondCopy ? this.#files.secondCopy : this.#files.dataCopy);
  }

  /** Why this firewall must not take the traffic. */
  get lack(): string | null {
    return this.isBlocked ? "it has booted without the cluster's rules" : null;
  }

  get problems(): readonly Problem[] {
    const { node } = this.#options;
    const effect = this.#hasBlock
      ? 'It forwards nothing. To forward without them, run `systemctl stop raftwall-rules` there.'
      : 'Forwarding is not blocked.';
    const notLoaded = `${node} has not loaded the confirmed rules since its boot: ${this.#loadError}. ${effect}`;
    const differ = `On ${node}, ${this.#wrongConf}, so a boot would load other rules.`;
    return [
      ...(this.isBlocked ? [problem('rules-not-loaded', node, notLoaded)] : []),
      ...(this.#wrongConf === null ? [] : [problem('boot-rules-differ', node, differ)]),
    ];
  }

  /** The ruleset that the next boot loads, with its includes expanded as far as they can be read. null if no copy is whole. */
  async read(): Promise<BootRuleset | null> {
    const copy = await this.#copies.choose();
    if (copy === null) return null;
    const { id, text } = copy;
    if (id !== null) return { id, text };
    const expanded = (await expandedConf(text)) ?? (await contentOf(this.#files.expanded));
    return { id, text: expanded ?? text };
  }

  /**
   * Durable, in all copies.
   * @param tables As `inet filter`. They are removed before the text, which has no includes and no `flush ruleset`.
   */
  write({ id, text }: { id: string; text: string }, tables: readonly string[]): Promise<void> {
    return this.#writes.take(async () => {
      this.#copies.makeDirectory();
      this.#revision = await this.#copies.write(id, text, tables);
    });
  }

  /** A confirmed ruleset is in the kernel. That ends the block. It never rejects. */
  async noteLoaded(): Promise<void> {
    if (this.#hasBlock && this.isBlocked) await this.#dependencies.awaitSets();
    await this.#endBlock();
    // A full disk only loses the mark. The next start then checks the kernel.
    await mkdir(dirname(this.#bootMark), { recursive: true, mode: 0o700 })
      .then(() => writeFile(this.#bootMark, this.#options.incarnation))
      .catch(() => undefined);
  }

  /** Call it when a change of the last run has been undone. It never rejects. */
  async start(): Promise<void> {
    await this.#checkFiles().catch((error) => this.#logFailure(error));
    await this.#checkBoot().catch((error) => this.#logFailure(error));
    this.#pollEvery(this.isBlocked ? pollMs.blocked : pollMs.files);
    await this.#poll();
  }

  /** The guard goes on trying, unless a change is left in the kernel. */
  async stop(): Promise<void> {
    if (this.#stopPolling === null) return;
    this.#stopPolling();
    this.#stopPolling = null;
    await this.#poll();
    const release = (): Promise<void> => this.#guard.release();
    await this.#dependencies.whenSettled(release).catch((error) => this.#logFailure(error));
  }

  get #bootMark(): string {
    return join(dirname(this.#files.dataCopy), 'boot');
  }

  #pollEvery(periodMs: number): void {
    this.#stopPolling?.();
    this.#stopPolling = onBeat(periodMs, this.#poll);
  }

  async #checkBoot(): Promise<void> {
    const guard = this.#guard;
    if (!this.#dependencies.isManaged()) return await guard.endBlock();
    if (guard.isDone) return;
    if (guard.hasRun) {
      this.isBlocked = true;
      if (!guard.hasLoaded) await guard.hold();
      if (!guard.hasLoaded) return;
    } else {
      const isKnown = (await contentOf(this.#bootMark)) === this.#options.incarnation;
      if (this.#revision === null || isKnown) return;
      this.isBlocked = !(await this.#hasBootedWith(this.#revision));
      if (this.isBlocked) return;
    }
    await this.#dependencies.onLoad();
    await this.noteLoaded();
  }

  /** Without the guard, only the kernel and nftables.conf can tell. */
  async #hasBootedWith({ text }: Copy): Promise<boolean> {
    const { tables } = await outlineOf(text);
    const hasTable = listTables().some(({ family, name }) => tables.has(`${family} ${name}`));
    const confs = await Promise.all(this.#files.confs.map(contentOf));
    const isIncluded = confs.some((it) => includesCopy(it ?? '', this.#files));
    return tables.size === 0 || (hasTable && isIncluded);
  }

  async #check(): Promise<void> {
    if (this.#stopPolling === null) return;
    await this.#checkFiles().catch((error) => this.#logFailure(error));
    if (this.isBlocked) await this.#checkBlock().catch((error) => this.#logFailure(error));
  }

  async #checkBlock(): Promise<void> {
    if (!this.#dependencies.isManaged()) return await this.#endBlock();
    this.#hasBlock = this.#guard.isBlocking;
    const interfaces = readFileSync('/proc/net/dev', 'latin1').replace(/:.*/g, '');
    const period = Math.floor(performance.now() / retryMs);
    const circumstances = `${interfaces} ${this.#copies.fingerprint} ${period}`;
    if (circumstances === this.#triedWith) return;
    await this.#dependencies.whenSettled(async () => {
      this.#triedWith = circumstances;
      if (this.isBlocked) await this.#load();
    });
  }

  async #load(): Promise<void> {
    const { logger, onLoad } = this.#dependencies;
    const copy = await this.#copies.choose();
    const error = copy === null ? 'no whole copy of them exists' : await loadError(copy.file);
    if (error === null) {
      logger.info('Loaded the confirmed rules, which the boot had not loaded');
      await onLoad();
      return await this.noteLoaded();
    }
    if (error !== this.#loadError) logger.error(`Could not load the confirmed rules: ${error}`);
    this.#loadError = error;
  }

  /** If the guard cannot be told, the block and its error stay, and the load is repeated. */
  async #endBlock(): Promise<void> {
    try {
      await this.#guard.endBlock();
    } catch (error) {
      this.#loadError = `the block could not be ended: ${messageOf(error)}`;
      if (this.#hasBlock) return;
    }
    this.isBlocked = false;
    if (this.#stopPolling !== null) this.#pollEvery(pollMs.files);
  }

  /** Repairs a copy that is lost or damaged, and checks nftables.conf. */
  async #checkFiles(): Promise<void> {
    if (!this.#dependencies.isManaged()) {
      [this.#wrongConf, this.#checkedFiles] = [null, null];
      return;
    }
    const fingerprint = `${this.#copies.fingerprint} ${fingerprintOf(this.#files.confs)}`;
    if (fingerprint === this.#checkedFiles) return;
    try {
      await this.#writes.take(() => this.#repairCopies());
    } finally {
      this.#wrongConf = this.#revision === null ? null : await wrongConf(this.#files);
    }
    this.#checkedFiles = fingerprint;
  }

  async #repairCopies(): Promise<void> {
    const found = await this.#copies.choose();
    const copy = found?.id ? found : (this.#revision ?? found);
    if (copy === null) return;
    if (copy.id !== null) this.#revision = copy;
    this.#copies.makeDirectory();
    await this.#copies.repair(copy);
    if (!this.#copies.hasSecondCopy)
      throw new Error(
        `${dirname(this.#files.secondCopy)} is not writable, so there is no second copy`,
      );
  }

  #logFailure(error: unknown): void {
    const message = messageOf(error);
    if (message !== this.#loggedFailure)
      this.#dependencies.logger.warn(`Could not prepare the rules for a boot: ${message}`);
    this.#loggedFailure = message;
  }
}

/** @returns null if nft has loaded the file */
async function loadError(file: string): Promise<string | null> {
  const { error, stderr = '' } = await runTool('nft', ['-f', file]);
  const [, message, line] = /: Error: (.*)\n(.*)/.exec(stderr) ?? [];
  return message === undefined ? error : `${message} (${line!.trim().slice(0, 160)})`;
}

/** A machine without any nftables.conf has nothing that could load other rules. */
async function wrongConf(files: BootFiles): Promise<string | null> {
  const conf = files.confs.find((it) => existsSync(it));
  if (conf === undefined) return null;
  const text = await contentOf(conf);
  if (text !== null && includesCopy(text, files)) return null;
  const line = `include "${files.secondCopy}"`;
  return text === null ? `raftwalld cannot read ${conf} to find ${line}` : `${conf} lacks ${line}`;
}
