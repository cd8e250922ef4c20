import { type Problem, problem } from '@raftwall/replicator';
import { type CertificateFile, termTroubles } from '../../config/certificate-terms.ts';

/** The parts of this machine that can have a problem. A witness lacks the first two. */
export interface HostHealthDependencies {
  readonly keepalivedProblems: () => readonly Problem[];
  /** Why the rules that hold packets do not act. */
  readonly syncRulesError: () => string | null;
  /** As they were last loaded. */
  readonly certificates: () => readonly CertificateFile[];
  /** How the configuration file differs from the running configuration, as the end of a sentence. */
  readonly configDrift: () => string | null;
}

/** The problems of this machine as of the last poll, so that reading a status does no I/O for them. */
export class HostHealth {
  readonly #node: string;
  readonly #dependencies: HostHealthDependencies;
  #problems: readonly Problem[] = [];

  constructor({ node }: { readonly node: string }, dependencies: HostHealthDependencies) {
    this.#node = node;
    this.#dependencies = dependencies;
  }

  get problems(): readonly Problem[] {
    return this.#problems;
  }

  poll(): void {
    const node = this.#node;
    const { keepalivedProblems, syncRulesError, certificates, configDrift } = this.#dependencies;
    const problems = [...keepalivedProblems()];
    const [rulesError, drift] = [syncRulesError(), configDrift()];
    if (rulesError !== null) {
      const text = `The rules that hold packets do not act on ${node}: ${rulesError}`;
      problems.push(problem('sync-rules-missing', node, text));
    }
    for (const { found, isRefused } of termTroubles(certificates())) {
      const code = isRefused ? 'certificate-expired' : 'certificate-expiring';
      problems.push(problem(code, node, `On ${node}, ${found}.`));
    }
    if (drift !== null) problems.push(problem('config-changed', node, `On ${node}, ${drift}.`));
    this.#problems = problems;
  }
}
