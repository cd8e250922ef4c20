import { TableCheck } from '@raftwall/netlink';
import { STEERING_FAMILIES, STEERING_TABLE } from '@raftwall/netlink/constants';
import type { Logger } from '../logger.ts';
import { runTool } from '../tool-output.ts';
import { type Ruleset, type RulesetInputs, rulesetOf } from './ruleset.ts';

const retryMs = 2_000;

/** Loads the steering rules when they change, and when another program has removed or replaced them. */
export class RuleKeeper {
  error: string | null = null;
  readonly #logger: Logger;
  readonly #check = new TableCheck(STEERING_TABLE, STEERING_FAMILIES);
  #wanted: { readonly inputs: string; readonly ruleset: Ruleset } | null = null;
  #loading: Promise<void> | null = null;
  #retryAtMs = 0;

  constructor(logger: Logger) {
    this.#logger = logger;
  }

  /** @returns whether the kernel has the rules */
  ensure(inputs: RulesetInputs, owners: readonly number[]): boolean {
    if (this.#loading !== null || performance.now() < this.#retryAtMs) return false;
    const text = JSON.stringify(inputs);
    if (text !== this.#wanted?.inputs) this.#wanted = { inputs: text, ruleset: rulesetOf(inputs) };
    const { ruleCount, stamp, script } = this.#wanted.ruleset;
    if (this.#check.has(ruleCount, stamp)) this.error = null;
    else this.#loading = this.#load(script(owners));
    return this.#loading === null;
  }

  async close(): Promise<void> {
    await this.#loading;
    this.#check.close();
  }

  async #load(input: string): Promise<void> {
    this.error = (await runTool('nft', ['-f', '-'], { input })).error;
    if (this.error === null) this.#logger.info('Loaded the steering rules');
    else this.#retryAtMs = performance.now() + retryMs;
    this.#loading = null;
  }
}
