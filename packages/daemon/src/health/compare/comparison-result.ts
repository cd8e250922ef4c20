import { type HealthCode, type Problem, problemKinds } from '@raftwall/replicator';
import type { Profiles } from './profile.ts';
import { Settling } from './settling.ts';

/** The differences that are certain. One that is not certain yet takes the result away, so the verdict does not wait for it. */
export class ComparisonResult {
  problems: readonly Problem[] = [];
  /** The members that have a result. */
  members: readonly string[] = [];
  readonly #settling = new Settling();
  #isSettled = true;

  /** A difference of the rules stays in `problems` while a firewall lists a change, although that change may have removed it. */
  get mayBeOutdated(): boolean {
    return !this.#isSettled && this.problems.some(dependsOnListings);
  }

  /** @param isComparable all digests were made in the same way @returns whether the result is final for these profiles */
  update(found: readonly Problem[], profiles: Profiles, isComparable: boolean): boolean {
    const stage = this.#settling.advance(profiles, isComparable);
    this.#isSettled = stage === 'settled';
    const listed = [...profiles.keys()].filter((id) => !profiles.get(id)!.isListing);
    const newRisks = found.filter(
      (it) => problemKinds[it.code as HealthCode].risksSessions && !hasCode(this.problems, it),
    );
    if (stage !== 'settling') {
      // A member that has just joined may not have applied the cluster settings yet.
      const isUncertain = (it: Problem): boolean =>
        dependsOnListings(it) || (it.code === 'settings-differ' && !isComparable);
      const uncertain = stage === 'slow' ? newRisks.filter(isUncertain) : [];
      this.problems = found.filter((it) => !uncertain.includes(it));
      this.members = uncertain.length === 0 ? listed : [];
      return stage === 'settled';
    }
    const areAllListed = listed.length === profiles.size;
    if (areAllListed) this.problems = this.problems.filter((it) => hasCode(found, it));
    if (areAllListed && newRisks.length === 0) this.members = listed;
    else if (newRisks.some((it) => isComparable || it.reason === 'unreadable')) this.members = [];
    else this.members = this.members.filter((id) => profiles.has(id));
    return false;
  }
}

function hasCode(all: readonly Problem[], { code }: Problem): boolean {
  return all.some((it) => it.code === code);
}

function dependsOnListings({ code }: Problem): boolean {
  return code === 'rules-differ' || code === 'sets-differ';
}
