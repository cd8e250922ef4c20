import type { ProofAnswers } from './proof-answers.ts';
import type { Prover } from './prover.ts';
import type { SyntheticEntry } from './synthetic-entry.ts';

/** A firewall's parts that measure replication from kernel to kernel. They change no flow and no role. */
export interface ProofParts {
  readonly synthetic: SyntheticEntry;
  readonly prover: Prover;
  readonly answers: ProofAnswers;
}
