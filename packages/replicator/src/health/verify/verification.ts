import type { ChecksOptions } from '../../base/options.ts';
import { pause, Turns } from '../../base/tasks.ts';
import { proposeRequest } from '../../cluster/calls/propose-request.ts';
import { CommandKind } from '../../cluster/log/command-kind.ts';
import type { NodeContext } from '../../cluster/log/node-context.ts';
import { KeyRanges } from '../../replication/flows/key-ranges.ts';
import type { VerifyReport } from '../../views/admin-port.ts';
import type { NodeStatus } from '../../views/status.ts';
import { TableComparison } from './table-comparison.ts';
import { verifyKernel, verifyRepair, verifyRows } from './topics.ts';
import type {
  VerificationAnswersDependencies,
  VerificationAnswersOptions,
} from './verification-answers.ts';
import { differencesOf, VerificationAnswers } from './verification-answers.ts';
import type { Finding } from './verify-report.ts';
import { reportOf } from './verify-report.ts';

export interface VerificationOptions
  extends VerificationAnswersOptions,
    Pick<ChecksOptions, 'listedFlowsMax'> {
  readonly node: string;
}

export interface VerificationDependencies
  extends VerificationAnswersDependencies,
    Pick<NodeContext, 'consensus' | 'newId'> {
  /** The node whose kernel is authoritative; null if there is none. */
  readonly active: () => string | null;
}

type VerifyProgress = NonNullable<NodeStatus['verifying']>;

/** After so many rounds of repair, the remaining differences are reported. */
const repairRoundsMax = 8;

/**
 * Compares each member's kernel with its table, and the members' tables with each other (docs/internals/verify.md). One log entry is the
 * barrier at which all tables must be equal. Everything else is a call.
 */
export class Verification {
  readonly answers: VerificationAnswers;
  /** null while this node runs no verification. */
  progress: VerifyProgress | null = null;
  readonly #options: VerificationOptions;
  readonly #dependencies: VerificationDependencies;
  readonly #turns = new Turns();
  /** The verifications that have not begun, by whether they repair. */
  readonly #waiting = new Map<boolean, Promise<VerifyReport>>();

  constructor(options: VerificationOptions, dependencies: VerificationDependencies) {
    this.#options = options;
    this.#dependencies = dependencies;
    this.answers = new VerificationAnswers(options, dependencies);
  }

  /**
   * Each verification costs a dump of every kernel. So they run one at a time, and callers share one that is still waiting.
   *
   * @param repair each member resyncs its kernel first, and the active node of each group then repairs the tables
   * @throws {Error} If the barrier cannot be committed.
   */
  run(repair: boolean): Promise<VerifyReport> {
    const waiting = this.#waiting.get(repair);
    if (waiting !== undefined) return waiting;
    const run = this.#turns.take(() => {
      this.#waiting.delete(repair);
      return this.#rounds(repair);
    });
    this.#waiting.set(repair, run);
    return run;
  }

  async #rounds(repair: boolean): Promise<VerifyReport> {
    const { calls, clock } = this.#dependencies;
    try {
      for (let round = 1; ; round += 1) {
        const finding = await this.#round(repair);
        const needsRepair = repair && finding.rangesCompared.size > 0;
        if (!needsRepair || round === repairRoundsMax) return reportOf(finding);
        for (const { differences } of finding.compared.values())
          await calls.askAll(
            [...finding.verified.keys()],
            verifyRepair,
            differences,
            this.#options.answerMs,
          );
        await pause(clock, this.#options.settleMs);
      }
    } finally {
      this.progress = null;
    }
  }

  async #round(repair: boolean): Promise<Finding> {
    const { consensus, newId } = this.#dependencies;
    const members = consensus.status().members.map(({ id }) => id);
    const request = newId();
    await proposeRequest({ kind: CommandKind.verify, request }, this.#dependencies);
    const verified = await this.#askEach('kernels', members, (id) =>
      this.#dependencies.calls.askConnected(
        id,
        verifyKernel,
        { request, repair },
        this.#options.answerMs,
      ),
    );
    const active = this.#dependencies.active();
    const reference = active !== null && verified.has(active) ? active : this.#options.node;
    return {
      members,
      active,
      reference,
      verified,
      ...(await this.#compareTables(verified, reference)),
    };
  }

  /** Compares flow by flow the first of the key ranges in which a table differs from that of the reference. */
  async #compareTables(
    verified: Finding['verified'],
    reference: string,
  ): Promise<Pick<Finding, 'compared' | 'rangesCompared'>> {
    const { listedFlowsMax, differencesMax, answerMs } = this.#options;
    const expected = verified.get(reference);
    const different = new KeyRanges();
    if (expected === undefined) return { compared: new Map(), rangesCompared: different };
    const members: string[] = [];
    for (const [id, { ranges }] of verified) {
      const own = KeyRanges.inWhichDiffer(ranges, expected.ranges);
      different.addAll(own);
      if (own.size > 0) members.push(id);
    }

    const rangesCompared = different.within(listedFlowsMax, expected.ranges);
    const selection = { ranges: rangesCompared.bytes, barrierIndex: expected.index };
    const compared = await this.#askEach('tables', members, async (id) => {
      const comparison = new TableComparison((member, afterIndex, cursor) =>
        this.#dependencies.calls.askConnected(
          member,
          verifyRows,
          { ...selection, afterIndex, cursor },
          answerMs,
        ),
      );
      const found = await comparison.run(reference, id, differencesMax);
      return found && differencesOf(found);
    });
    return { compared, rangesCompared };
  }

  /** Counts the answers in `progress` as they come. */
  async #askEach<Answer>(
    phase: VerifyProgress['phase'],
    members: readonly string[],
    ask: (member: string) => Promise<Answer | null>,
  ): Promise<Map<string, Answer>> {
    const answers = new Map<string, Answer>();
    this.progress = { phase, answered: 0, asked: members.length };
    await Promise.all(
      members.map(async (id) => {
        const answer = await ask(id);
        if (answer !== null) answers.set(id, answer);
        this.progress = { phase, answered: answers.size, asked: members.length };
      }),
    );
    return answers;
  }
}
