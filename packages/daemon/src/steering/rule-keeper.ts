import { TableCheck } from '@raftwall/netlink';
import { STEERING_FAMILIES, STEERING_TABLE } from '@raftwall/netlink/constants';
import type { Logger } from '../runtime/logger.ts';
import { runTool } from '../runtime/tool-output.ts';
import { type Ruleset, type RulesetInputs, rulesetOf } from './ruleset.ts';

const retryMs = 2_000;
/** Rules that take longer to load are reported as missing. */
const loadMsMax = 5_000;
/** An operator's reload may remove the rules just after a load, but not so often in a row. */
const ineffectiveLoadsMax = 3;

/** Has nft and the kernel check the rules, and changes nothing. @returns why they would not load */
export async function tryRules(inputs: RulesetInputs): Promise<string | null> {
  const input = rulesetOf(inputs).trialScript(inputs.peers.map(({ slot }) => slot));
  return (await runTool('nft', ['--check', '-f', '-'], { input })).error;
}

/** Loads the steering rules when they change, and when another program has removed or replaced them. */
export class RuleKeeper {
  error: string | null = null;
  readonly #logger: Logger;
  readonly #check = new TableCheck(STEERING_TABLE, STEERING_FAMILIES);
  #wanted: { readonly inputs: string; readonly ruleset: Ruleset } | null = null;
  #loading: Promise<void> | null = null;
  #retryAtMs = 0;
  #ineffectiveLoads = 0;

  constructor(logger: Logger) {
    this.#logger = logger;
  }

  /** @returns whether the kernel has the rules */
  ensure(inputs: RulesetInputs, owners: readonly number[]): boolean {
    if (this.#loading !== null || performance.now() < this.#retryAtMs) return false;
    const text = JSON.stringify(inputs);
    if (text !== this.#wanted?.inputs) this.#wanted = { inputs: text, ruleset: rulesetOf(inputs) };
    const { ruleCount, stamp } = this.#wanted.ruleset;
    if (this.#check.has(ruleCount, stamp)) this.error = null;
    else this.#loading = this.#load(this.#wanted.ruleset, owners);
    return this.#loading === null;
  }

  async close(): Promise<void> {
    await this.#loading;
    this.#check.close();
  }

  async #load(ruleset: Ruleset, owners: readonly number[]): Promise<void> {
    const timer = setTimeout(() => {
      this.error = `nft has not loaded the rules within ${loadMsMax} ms`;
    }, loadMsMax);
    const { error } = await runTool('nft', ['-f', '-'], { input: ruleset.script(owners) });
    clearTimeout(timer);
    this.error = error ?? this.#confirm(ruleset);
    if (this.error !== null) this.#retryAtMs = performance.now() + retryMs;
    this.#loading = null;
  }

  /** @returns an error if loads have no effect */
  #confirm({ ruleCount, stamp }: Ruleset): string | null {
    if (this.#check.has(ruleCount, stamp)) {
      this.#ineffectiveLoads = 0;
      this.#logger.info('Loaded the steering rules');
    } else this.#ineffectiveLoads += 1;
    return this.#ineffectiveLoads < ineffectiveLoadsMax
      ? null
      : 'nft reports no error, but the kernel does not have the rules afterwards';
  }
}
