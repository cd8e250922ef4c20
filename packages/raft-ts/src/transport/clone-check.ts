import type { Buffer } from 'node:buffer';

/** Random, and new at each start of a transport. Null for a peer that sends none. */
export type RunId = string | null;

export const runIdBytes = 16;

/** Clones of one member that are remembered. One more replaces the oldest. */
const clonesMax = 8;

/** A working connection that this member has dialled to one of the peer's addresses. */
export interface DialledRun {
  readonly runId: RunId;
  /** Pings the peer. Resolves with false if the connection ends before an answer. */
  answers(): Promise<boolean>;
}

/** @param body Of a pong during the handshake. */
export function runIdOf(body: Buffer): RunId {
  return body.length === runIdBytes ? body.toString('hex') : null;
}

/**
 * A copy of a member's machine has the same id, keys and data directory. The member is the process that answers at the member's
 * addresses, and any other one is a clone. The source address of a connection would prove nothing, because of NAT and several links.
 */
export class CloneCheck {
  readonly #dialled: () => readonly DialledRun[];
  /** The known clones. They stay refused even while the real member is down for a restart. */
  #clones: readonly RunId[] = [];

  constructor(dialled: () => readonly DialledRun[]) {
    this.#dialled = dialled;
  }

  /** Whether this member is connected to another process of that peer, and not to this one. */
  isRival(runId: RunId): boolean {
    const dialled = this.#dialled();
    return dialled.length > 0 && dialled.every((it) => it.runId !== runId);
  }

  /** After a reboot of the member, a connection to its previous process may still be open. So that process must answer first. */
  async isClone(runId: RunId): Promise<boolean> {
    const dialled = this.#dialled();
    if (dialled.some((it) => it.runId === runId)) return false;
    if (this.#clones.includes(runId)) return true;
    if (!(await isAnyAnswering(dialled))) return false;
    this.#clones = [...this.#clones.filter((it) => it !== runId), runId].slice(-clonesMax);
    return true;
  }
}

/** A dead spare link does not delay the answer of another one. */
function isAnyAnswering(dialled: readonly DialledRun[]): Promise<boolean> {
  return new Promise((resolve) => {
    const pings = dialled.map(async (it) => {
      if (await it.answers()) resolve(true);
    });
    void Promise.all(pings).then(() => resolve(false));
  });
}
