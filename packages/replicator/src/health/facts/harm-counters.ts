import type { ReplicatorCounters } from '../../base/metrics.ts';
import type { HealthCode } from '../registry/problems.ts';

/** What it means when a counter rises. */
export interface Harm {
  readonly code: HealthCode;
  /** Follows the node's name in the message. */
  readonly text: string;
  /** How long the problem outlasts the last rise. Default: 1. */
  readonly minutes?: number;
  /** A few are expected at a failover, an election or a restart. */
  readonly isUsualAtChange?: true;
  /** A few with this label are expected when the ruleset is reloaded. */
  readonly reloadLabel?: string;
  readonly harmlessLabels?: readonly string[];
}

const usual = { isUsualAtChange: true } as const;
/** The flow ended, or packets created it, while the message was on its way. */
const races = ['ENOENT', 'EEXIST', 'ETIME'];

/** Every counter. A bare code: that problem is reported for as long as the state lasts in which the counter rises. null: no harm. */
export const harmCounters: Readonly<Record<keyof ReplicatorCounters, Harm | HealthCode | null>> = {
  syncUnprotected: {
    ...usual,
    code: 'sync-unprotected',
    text: 'forwarded unprotected flows in mode sync',
    minutes: 5,
    reloadLabel: 'not-held',
  },
  overruns: { code: 'events-lost', text: 'had an overrun of its event buffer' },
  lookupsDropped: { code: 'queue-overflow', text: 'dropped look-ups of flows' },
  captureRestarts: { ...usual, code: 'queue-overflow', text: 'dropped uncommitted changes' },
  expectationsDropped: { code: 'queue-overflow', text: 'dropped expectations' },
  relayDropped: { ...usual, code: 'queue-overflow', text: 'dropped changes for the active node' },
  applierDropped: { ...usual, code: 'queue-overflow', text: 'dropped changes for its kernel' },
  kernelFailures: {
    ...usual,
    code: 'kernel-refused-flows',
    text: 'could not write flows to its kernel',
    harmlessLabels: races,
  },
  attributesRefused: {
    code: 'flows-incomplete',
    text: 'created flows without an attribute',
    harmlessLabels: ['master'],
  },
  incomplete: {
    ...usual,
    code: 'flows-incomplete',
    text: 'skipped flows without their sequence adjustment',
  },
  expectationFailures: {
    ...usual,
    code: 'flows-incomplete',
    text: 'could not create expectations',
    harmlessLabels: races,
  },
  malformedMessages: { code: 'kernel-data-unexpected', text: 'skipped malformed netlink messages' },
  kernelDigestsDifferent: {
    ...usual,
    code: 'kernel-data-unexpected',
    text: 'found its kernel different from the table after a resync',
  },
  asymmetricLate: {
    ...usual,
    code: 'held-packets-late',
    text: 'released held packets at the deadline',
  },
  relayConflicts: {
    ...usual,
    code: 'flow-conflicts',
    text: 'refused flows whose tuple was in use',
  },

  tableFull: 'table-full',
  noRoom: 'not-ready',
  outsideGroups: 'flows-not-replicated',
  digestsDifferent: 'tables-differ',

  // The log brings these flows a moment later.
  earlyCopiesSkipped: null,
  // An operator may delete flows. A standby restores them, and its proof fails if that goes on.
  foreignDeletes: null,
  // The log fences a former active node and drops duplicates. Proposals are repeated.
  operationsRefused: null,
  activationsRefused: null,
  retries: null,
  // Normal work.
  events: null,
  outsideDomain: null,
  notAdmitted: null,
  syncProtected: null,
  lookups: null,
  touches: null,
  operationsProposed: null,
  batchesProposed: null,
  operationsApplied: null,
  expectationsProposed: null,
  expectationsInjected: null,
  earlyCopies: null,
  relayed: null,
  asymmetricFetched: null,
  kernelCreates: null,
  kernelUpdates: null,
  kernelDeletes: null,
  rearmed: null,
  windowsExcused: null,
  reconciles: null,
  reconcileRepairs: null,
  digestsCompared: null,
  kernelDigestsCompared: null,
  activationsAccepted: null,
};
