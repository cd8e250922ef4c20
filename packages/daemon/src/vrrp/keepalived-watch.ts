import { statSync } from 'node:fs';
import { isDeepStrictEqual } from 'node:util';
import type { KeepalivedProcess } from '@raftwall/keepalived';
import {
  digestsOf,
  type KeepalivedConf,
  KeepalivedConfError,
  livenessScriptOf,
  type PriorityRule,
  priorityRuleOf,
  readKeepalivedSource,
  type VirtualAddress,
  type VrrpScript,
} from '@raftwall/keepalived/conf';
import type { KeepalivedLoad, UnloadedEdit } from '../setup/keepalived-load.ts';

type WatchedProcess = Pick<KeepalivedProcess, 'isRunning' | 'configFile' | 'configId' | 'loadId'>;

/** Finds a new file that an `include` pattern matches, and a directory that has become readable. */
const rereadMs = 10_000;
/** The time between an edit and its reload that raises no alarm. */
const reloadMsMax = 5_000;

/** The running keepalived and its configuration, as of the last poll. */
export class KeepalivedWatch {
  /** null if the kernel does not show it. */
  isRunning: boolean | null = null;
  /** At any poll. */
  hasRun = false;
  /** Why its configuration cannot be read. */
  error: string | null = null;
  /** Of all instances, as last read. The list is replaced only when it changes. */
  vips: readonly VirtualAddress[] | null = null;
  /** An edit whose reload is overdue. */
  unloadedEdit: UnloadedEdit | null = null;
  readonly #load: KeepalivedLoad;
  #edit: UnloadedEdit | null = null;
  #editedAtMs = 0;
  readonly #trackFiles: readonly string[];
  readonly #process: WatchedProcess;
  #rules = new Map<string, PriorityRule | null>();
  #scripts = new Map<string, VrrpScript | undefined>();
  #conf: KeepalivedConf | null = null;
  #includes: readonly string[] = [];
  #signature = '';
  #loadId = '';
  #readAtMs = 0;

  constructor(trackFiles: readonly string[], process: WatchedProcess, load: KeepalivedLoad) {
    this.#load = load;
    this.#trackFiles = trackFiles;
    this.#process = process;
  }

  /** The same object until its content changes; null if keepalived is not running, or if it cannot be read. */
  get conf(): KeepalivedConf | null {
    return this.isRunning && this.#rules.size > 0 ? this.#conf : null;
  }

  /** Also while keepalived is stopped, or its file has an error. */
  get lastConf(): KeepalivedConf | null {
    return this.#conf;
  }

  /** @returns null if that is not known, or if keepalived does not use the file */
  ruleOf(trackFile: string): PriorityRule | null {
    return this.#rules.get(trackFile) ?? null;
  }

  /** The liveness script, as last read. It is the same object until the configuration changes. */
  scriptOf(trackFile: string): VrrpScript | undefined {
    return this.#scripts.get(trackFile);
  }

  /** Whether an old track file costs one weight. With another script it could put the only MASTER into FAULT. */
  mayAge(trackFile: string): boolean {
    const rule = this.ruleOf(trackFile);
    if (rule === null) return this.isRunning === false;
    return rule.fileWeight > 0 && rule.scriptWeight === rule.fileWeight;
  }

  poll(nowMs: number = performance.now()): void {
    this.isRunning = this.#process.isRunning();
    if (!this.isRunning) return;
    this.hasRun = true;
    this.#readIfDue(nowMs);
    this.unloadedEdit = nowMs - this.#editedAtMs >= reloadMsMax ? this.#edit : null;
  }

  #readIfDue(nowMs: number): void {
    const { configFile, configId, loadId } = this.#process;
    const files = configFile === null ? [] : [configFile, ...this.#includes];
    const signature = [configId, loadId, ...files.map(signatureOf)].join();
    if (signature === this.#signature && nowMs - this.#readAtMs < rereadMs) return;
    this.#signature = signature;
    this.#readAtMs = nowMs;
    this.#rules.clear();
    this.error = null;
    if (this.#edit === null || loadId !== this.#loadId) this.#editedAtMs = nowMs;
    [this.#edit, this.#loadId] = [null, loadId];
    if (configFile !== null) this.#read(configFile, configId);
  }

  #read(file: string, configId: string | undefined): void {
    try {
      const source = readKeepalivedSource(file, configId);
      const { conf, files } = source;
      const digests = digestsOf(source);
      this.#load.note(this.#loadId, digests);
      this.#edit = this.#load.editSince(this.#loadId, digests);
      if (!isDeepStrictEqual(conf, this.#conf)) {
        this.#conf = conf;
        this.#scripts = new Map(this.#trackFiles.map((it) => [it, livenessScriptOf(conf, it)]));
      }
      const vips = conf.instances.flatMap(({ addresses }) => addresses);
      if (JSON.stringify(vips) !== JSON.stringify(this.vips)) this.vips = vips;
      this.#includes = [...new Set(files)];
      this.#rules = new Map(this.#trackFiles.map((it) => [it, priorityRuleOf(conf, it)]));
    } catch (error) {
      if (!(error instanceof KeepalivedConfError)) throw error;
      this.error = error.message;
    }
  }
}

function signatureOf(file: string): string {
  try {
    const { ino, ctimeMs, size } = statSync(file);
    return `${file} ${ino} ${ctimeMs} ${size}`;
  } catch {
    return file;
  }
}
