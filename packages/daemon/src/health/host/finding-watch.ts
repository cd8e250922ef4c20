import { type HealthCode, type Problem, problem } from '@raftwall/replicator';
import { rowOf } from '@raftwall/replicator/health';
import { oneLine } from '@raftwall/replicator/wording';
import type { Logger } from '../../runtime/logger.ts';
import type { CheckInputs, ContinuousChecks } from './continuous-checks.ts';
import type { Finding } from './finding.ts';

export interface FindingWatchDependencies {
  readonly checks: Pick<ContinuousChecks, 'run'>;
  readonly inputs: () => CheckInputs;
  readonly logger: Pick<Logger, 'info' | 'warn'>;
}

/** With the second that the log waits, a changed sysctl is reported within 5 seconds. */
const intervalMs = 2_900;
/** `doctor` lists all. */
const findingsPerCodeMax = 4;
const foundLengthMax = 240;

/** Repeats the checks of this machine, and turns their findings into problems and advice. */
export class FindingWatch {
  readonly #dependencies: FindingWatchDependencies;
  #problems: readonly Problem[] = [];
  #checked: CheckInputs | null = null;
  #dueMs = 0;
  #isChecking = false;
  #hasFailed = false;

  constructor(dependencies: FindingWatchDependencies) {
    this.#dependencies = dependencies;
  }

  /** @param known Problems that were detected in another way. Their codes are not added again. */
  addTo(known: readonly Problem[]): Problem[] {
    return [
      ...known,
      ...this.#problems.filter(({ code }) => !known.some((it) => it.code === code)),
    ];
  }

  /** Never rejects. */
  async poll(nowMs: number = performance.now()): Promise<void> {
    const { checks, logger } = this.#dependencies;
    const inputs = this.#dependencies.inputs();
    const isSame = (['config', 'conf', 'rules'] as const).every(
      (it) => inputs[it] === this.#checked?.[it],
    );
    if (this.#isChecking || (isSame && nowMs < this.#dueMs)) return;
    this.#isChecking = true;
    this.#checked = inputs;
    this.#dueMs = nowMs + intervalMs;
    try {
      const problems = problemsOf(inputs.config.node.id, await checks.run(inputs));
      this.#logNewAdvice(problems);
      this.#problems = problems;
      this.#hasFailed = false;
    } catch (err) {
      if (!this.#hasFailed) logger.warn({ err }, 'Could not check the settings of this machine');
      this.#hasFailed = true;
    }
    this.#isChecking = false;
  }

  /** The warnings about the configuration are logged when it is loaded. */
  #logNewAdvice(problems: readonly Problem[]): void {
    for (const found of problems) {
      const { code, message, cause, remedy } = found;
      if (!rowOf(found).isAdvice || code === 'config-warning') continue;
      if (this.#problems.some((it) => it.message === message)) continue;
      this.#dependencies.logger.info({ advice: code, cause, remedy }, message);
    }
  }
}

function problemsOf(node: string, findings: readonly Finding[]): Problem[] {
  const problems: Problem[] = [];
  for (const finding of findings) {
    const code = finding.code as HealthCode;
    const { isShared, isAdvice } = rowOf({ ...finding, code });
    if (!isShared) continue;
    if (problems.filter((it) => it.code === code).length >= findingsPerCodeMax) continue;
    const found = oneLine(finding.found.slice(0, foundLengthMax));
    const details = { reason: finding.reason, remedy: sentenceOf(oneLine(finding.remedy)) };
    // Advice names no node, so that equal advice of several members can be shown once.
    problems.push(problem(code, node, isAdvice ? found : `On ${node}, ${found}.`, details));
  }
  return problems;
}

function sentenceOf(text: string): string {
  return text.charAt(0).toUpperCase() + text.slice(1).replace(/\.?$/, '.');
}
