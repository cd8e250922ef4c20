import type { Exemptions } from './exemptions.ts';

/** What had happened to a connection that is lost. Nothing here depends on how raftwall works. */
export interface Loss {
  /** The faults that have begun since the cluster was last healthy. */
  readonly faults: number;
  /** It was established and replicated before the first of them. */
  readonly wasReplicated: boolean;
  /** An earlier connection had its original tuple. */
  readonly hasReusedTuple: boolean;
  /** Another client's flow has had its NAT port. */
  readonly hasSharedPort: boolean;
  /** The firewall through which it opened has lost power. */
  readonly isKernelGone: boolean;
  /** A daemon has received an event that shows its reply. */
  readonly wasReported: boolean;
  /** It is UDP, and no packet of it has passed for its whole timeout. */
  readonly hasTimedOut: boolean;
  /** That firewall's daemon returned only after the log had been compacted. */
  readonly isDaemonLate: boolean;
  /** The documented limits that apply to it. */
  readonly limits: Pick<
    Exemptions,
    | 'lost: mode none'
    | 'lost: mode delayed'
    | 'lost: masquerade'
    | 'lost: keepalive'
    | 'lost: no port ranges'
  >;
}

/**
 * The promise of docs/operations/what-survives.md. A loss fails the run unless it is outside the promise in one of these ways.
 *
 * 1. Under a single fault, a connection survives if it was replicated before.
 * 2. Without a fault, every connection survives.
 * 3. One that opens during a single fault survives, unless its tuple or NAT port was in use, its entry is gone, or its daemon returns too late.
 * 4. After any faults, tables and kernels converge. `recovery.ts` checks that.
 */
export function outsidePromise(loss: Loss): Exemptions {
  const isNew = loss.faults > 0 && !loss.wasReplicated;
  const isGone = isNew && loss.isKernelGone;
  return {
    ...loss.limits,
    'lost: no event': isGone && !loss.wasReported,
    'lost: kernel gone, two faults': isGone && loss.faults > 1,
    'lost: kernel gone': isGone,
    'lost: timed out': isNew && loss.hasTimedOut,
    'lost: reused tuple': isNew && loss.hasReusedTuple,
    'lost: NAT port': isNew && loss.hasSharedPort,
    'lost: two faults': loss.faults > 1,
    'lost: late daemon': isNew && loss.isDaemonLate,
  };
}
