import type { KeepalivedConf } from '@raftwall/keepalived/conf';
import type { DaemonConfig, VrrpOptions } from '../../config/options.ts';
import type { ConfigWarning } from '../../config/warning-text.ts';
import type { RulesetTexts } from '../../rules/rule-lines.ts';
import type { Finding } from './finding.ts';
import type { Host } from './host.ts';
import type { Site } from './site.ts';

/** What the daemon or `doctor` has read for the checks. */
interface Values extends Site {
  readonly config: DaemonConfig;
  readonly warnings: readonly ConfigWarning[];
  /** Absent in a trial, which leaves keepalived.conf without raftwall's lines. */
  readonly vrrp: VrrpOptions;
  readonly conf: KeepalivedConf;
  readonly rules: RulesetTexts;
  /** As the kernel has granted it to the daemon. */
  readonly eventBufferBytes: number;
}

type Input = keyof Values;

/** An input that cannot be read is null or absent. */
export type Inputs = { readonly [Name in Input]?: Values[Name] | null };

/**
 * What a check reads from the host itself:
 * - `proc`: files in /proc, which may change at any time.
 * - `sockets`: the programs that have a netfilter socket.
 * - `permissions`: the users, and the owners and modes of the FIFO and the track files' directories.
 * - `addresses`: those of this machine.
 */
export type Watched = 'proc' | 'sockets' | 'permissions' | 'addresses';

/** A check of one machine. The daemon repeats it when one of its inputs, or something that it watches, has changed. */
export interface HostCheck<Needed extends Input = Input, Optional extends Input = Input> {
  /** It does not run while one of them is missing. */
  readonly inputs: readonly Needed[];
  readonly optionalInputs?: readonly Optional[];
  readonly watches?: readonly Watched[];
  /** A daemon that is not root leaves it out. In `doctor` it then reports `check-skipped`. */
  readonly needsRoot: boolean;
  readonly isDoctorOnly?: true;
  readonly run: (
    inputs: Pick<Values, Needed> & Pick<Inputs, Optional>,
    host: Host,
  ) => Promise<readonly Finding[]> | readonly Finding[];
}

/** Lets `run` read only the inputs that the check names. */
export function hostCheck<Needed extends Input = never, Optional extends Input = never>(
  check: HostCheck<Needed, Optional>,
): HostCheck {
  return check as unknown as HostCheck;
}

export async function runChecks(
  checks: readonly HostCheck[],
  inputs: Inputs,
  host: Host,
): Promise<Finding[]> {
  const findings: Finding[] = [];
  for (const check of checks) {
    const hasInputs = check.inputs.every((name) => (inputs[name] ?? null) !== null);
    if (hasInputs) findings.push(...(await check.run(inputs as Values, host)));
  }
  return findings;
}
