import type { PlanKind } from '../../views/health.ts';
import { unready } from './shared-causes.ts';

/** Problems that a planned change brings with it. */
export interface Expected {
  readonly codes: readonly string[];
  /** Default: all. */
  readonly reasons?: readonly string[];
  /**
   * `only-lost-member`: of any member, while the plan's member is lost and no other is. `own-view`: of any member, if the plan is this
   * node's. `unseen-member`: the same, until that member has answered.
   */
  readonly of:
    | 'any'
    | 'same-member'
    | 'named-member'
    | 'only-lost-member'
    | 'own-view'
    | 'unseen-member';
  /** A fault looks the same, so it is expected only for `briefMs`. */
  readonly isBrief?: true;
  /** The same, but counted from the plan's last report. */
  readonly settlesBriefly?: true;
}

interface PlanRow {
  readonly describe: (member: string | null) => string;
  /** The deadline, from its first report, unless the operator has set one. */
  readonly limitMs: number;
  /** How long its problems may outlast its last report. */
  readonly settleMs: number;
  /** A plan of the same member that takes its place. */
  readonly endsWith?: PlanKind;
  readonly expects: readonly Expected[];
}

/** With the wait of its alarm, a fault still shows within 10 seconds. */
export const briefMs = 6_500;

const noReason = '';
const lostMember = ['member-unreachable', 'member-one-way'];
const lostLinks = [
  'member-link-down',
  'steering-path-down',
  'steering-no-share',
  'steering-incomplete',
];
/** keepalived is started or reloaded only when the node is ready. */
const keepalivedNotSetUp = [
  'fifo-unused',
  'track-file-unused',
  'keepalived-outdated',
  'keepalived-not-reloaded',
];
const keepalivedNotUp = ['keepalived-stopped', 'vrrp-fault'];

/** Whenever the leader or the active node changes. */
const changeOfRoles: readonly Expected[] = [
  { codes: ['no-standby', 'failover-hook-pending'], of: 'any' },
  { codes: unready, reasons: ['catching-up', 'path-pending'], of: 'any' },
  {
    codes: unready,
    reasons: ['no-quorum', 'no-active-node', 'unconfirmed'],
    of: 'any',
    isBrief: true,
  },
  { codes: ['no-active-node', 'vips-misplaced'], of: 'any', isBrief: true },
  {
    codes: ['proof-failed'],
    reasons: ['no-answer', 'behind', 'uncommitted', 'stale'],
    of: 'any',
    isBrief: true,
  },
];

const whileDrained: readonly Expected[] = [
  {
    codes: unready,
    reasons: ['drained', 'catching-up', 'path-pending', 'no-quorum', 'unconfirmed'],
    of: 'same-member',
  },
  { codes: ['no-standby'], of: 'any' },
];

/** A problem is listed under the first plan that expects it. */
export const planKinds: Readonly<Record<PlanKind, PlanRow>> = {
  maintenance: {
    describe: (member) =>
      `${member} is under maintenance until it is ready after a reboot, or until \`raftwall undrain\` there.`,
    limitMs: Number.POSITIVE_INFINITY,
    settleMs: briefMs,
    expects: [
      ...whileDrained,
      { codes: [...lostMember, ...keepalivedNotUp], of: 'same-member' },
      { codes: lostLinks, of: 'named-member' },
      { codes: ['no-quorum'], of: 'only-lost-member' },
    ],
  },
  'trial-step': {
    describe: () => 'The trial is ending, one firewall at a time.',
    limitMs: 300_000,
    settleMs: 30_000,
    expects: [
      ...changeOfRoles,
      { codes: [...unready, 'settings-differ', 'sysctls-differ'], reasons: ['trial'], of: 'any' },
      { codes: [...keepalivedNotSetUp, 'vrrp-priorities'], of: 'any' },
    ],
  },
  join: {
    describe: (member) => `${member} is joining the cluster.`,
    limitMs: 60_000,
    settleMs: 15_000,
    expects: [
      ...changeOfRoles,
      { codes: [...lostMember, ...keepalivedNotUp], of: 'same-member', settlesBriefly: true },
      { codes: keepalivedNotSetUp, of: 'same-member' },
      { codes: unready, reasons: ['join-check', 'shared-state'], of: 'same-member' },
      // The others close its connections until their logs have the new member.
      { codes: ['member-unreachable'], reasons: ['closed'], of: 'own-view', isBrief: true },
      { codes: ['member-refused'], reasons: ['not-member'], of: 'any', isBrief: true },
    ],
  },
  leave: {
    describe: (member) => `${member} is leaving the cluster.`,
    limitMs: 10_000,
    settleMs: 0,
    expects: [{ codes: ['connection', 'no-quorum', 'no-standby', 'not-ready'], of: 'any' }],
  },
  stop: {
    describe: (member) => `raftwalld is being stopped or restarted on ${member}.`,
    limitMs: 50_000,
    settleMs: 20_000,
    endsWith: 'start',
    expects: [
      ...changeOfRoles,
      { codes: [...lostMember, ...keepalivedNotUp], of: 'same-member' },
      { codes: ['no-quorum'], of: 'any' },
      // A MASTER without a ready successor keeps the VIPs.
      { codes: ['no-active-node'], of: 'any' },
      { codes: unready, reasons: ['no-active-node'], of: 'any' },
      { codes: lostLinks, of: 'any', isBrief: true },
    ],
  },
  drain: {
    describe: (member) => `${member} is drained. Run \`raftwall undrain\` there to end that.`,
    limitMs: Number.POSITIVE_INFINITY,
    settleMs: 5_000,
    expects: whileDrained,
  },
  start: {
    describe: (member) => `raftwalld is starting on ${member}.`,
    limitMs: 60_000,
    settleMs: briefMs,
    expects: [
      ...changeOfRoles,
      { codes: unready, reasons: ['shared-state'], of: 'same-member' },
      { codes: lostMember, of: 'unseen-member', isBrief: true },
      { codes: ['no-quorum', 'member-one-way', ...lostLinks], of: 'any', isBrief: true },
      // A keepalived that has been running has the reason `exited`.
      { codes: keepalivedNotUp, reasons: [noReason], of: 'same-member', isBrief: true },
      {
        codes: [...keepalivedNotSetUp, 'router-unreachable'],
        of: 'same-member',
        isBrief: true,
      },
    ],
  },
  transfer: {
    describe: () => 'The traffic is moving to another firewall.',
    limitMs: 60_000,
    settleMs: 20_000,
    expects: changeOfRoles,
  },
  reload: {
    describe: (member) =>
      `${member} has reloaded its configuration, and the other members may follow.`,
    limitMs: 60_000,
    settleMs: 0,
    expects: [{ codes: ['settings-differ'], of: 'any', isBrief: true }],
  },
};
