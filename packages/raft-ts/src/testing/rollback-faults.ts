import type { Term } from '../core/types.ts';
import type { FaultDependencies } from './fault-dependencies.ts';
import type { SimMember } from './sim-member.ts';

/** A machine boots for longer than a message is under way. */
export const bootMs = 400;

/** Copies the disks of running members, and boots a member from its copy, as a hypervisor does with a snapshot. */
export class RollbackFaults {
  readonly #parts: FaultDependencies;
  readonly #copies = new Map<SimMember, () => void>();
  #isOver = false;

  constructor(parts: FaultDependencies) {
    this.#parts = parts;
  }

  strike(): void {
    const { members, random, clock, trace } = this.#parts;
    const victim = random.pick(members);
    if (!victim.isUp || victim.state === null) return;
    const rollBack = this.#copies.get(victim);
    if (rollBack === undefined || random.chance(0.3)) {
      trace(() => `the disk of ${victim.id} is copied`);
      this.#copies.set(victim, victim.copyDisk());
      return;
    }
    const { term } = victim.state;
    victim.crash('power');
    clock.setTimer(bootMs, () => this.#boot(victim, term, rollBack));
  }

  end(): void {
    this.#isOver = true;
  }

  #boot(victim: SimMember, term: Term, rollBack: () => void): void {
    const { coverage, trace } = this.#parts;
    if (this.#isOver || victim.phase !== 'down') return;
    if (this.#isSurvivable(victim, term)) {
      trace(() => `${victim.id} is rolled back`);
      coverage.add('fault: rollback');
      rollBack();
      this.#copies.delete(victim);
    }
    victim.start();
  }

  /** The assumptions of `docs/rollbacks.md`: the others know the victim's last term, have ended its election, and have the entries. */
  #isSurvivable(victim: SimMember, term: Term): boolean {
    const { members, invariants } = this.#parts;
    const { committed } = invariants;
    const others = members.filter((member) => member !== victim);
    const isSettled = others.every(({ state, hasState }) => {
      return hasState && state !== null && state.durable.term >= term && state.role !== 'candidate';
    });
    return (
      isSettled && others.some(({ durable }) => durable.term(committed.index) === committed.term)
    );
  }
}
