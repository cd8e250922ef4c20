import type { ReplicatorCounters } from '../../base/metrics.ts';
import type { VrrpMode } from '../../base/options.ts';
import type { LocalDisk, Logger } from '../../base/ports.ts';
import type { Questions } from '../../cluster/calls/questions.ts';
import type { JoinProgress } from '../../cluster/members/join-progress.ts';
import type { CoverageBoard } from '../../health/coverage/coverage-board.ts';
import type { ProofParts } from '../../health/proof/parts.ts';
import type { FactDetails } from '../../health/registry/problems.ts';
import type { DigestWatch } from '../../health/verify/digest-watch.ts';
import type { Survey } from '../../health/verify/survey.ts';
import type { Verification } from '../../health/verify/verification.ts';
import type { MovingFirewall, MovingNode } from '../../moves/moving-node.ts';
import type { Steering } from '../../replication/steering/steering.ts';
import type { Problem } from '../../views/health.ts';
import type { LocalGroupStatus, MemberTraffic, NodeStatus } from '../../views/status.ts';
import type { FlowFeed } from './flow-feed.ts';
import type { LocalFlows } from './local-flows.ts';
import type { PromotionTimes } from './promotion-times.ts';
import type { TableNode } from './table-node.ts';

/** What a firewall knows of the packets that pass it. */
export interface TrafficReport {
  readonly hasVips?: boolean | undefined;
  readonly traffic: MemberTraffic;
  /** Whether `replication.asymmetric` is set. */
  readonly asymmetric: boolean;
  readonly problems: readonly Problem[];
}

/** What of a node's status depends on whether it carries traffic at all. */
export interface KernelSide
  extends Pick<
    NodeStatus,
    | 'witness'
    | 'kernelIndex'
    | 'ready'
    | 'notReadyReason'
    | 'vrrp'
    | 'capture'
    | 'sync'
    | 'routing'
    | 'steering'
    | 'restore'
    | 'trial'
    | 'kernel'
  > {
  /** `notReadyReason` as a fact. */
  readonly notReady?: FactDetails | undefined;
  /** As in a `Report`. */
  readonly hasStaleRival?: true;
  /** Its part in each traffic group, by name; none on a witness. */
  readonly locals: ReadonlyMap<string, LocalGroupStatus>;
  /** null on a witness. */
  readonly packets: TrafficReport | null;
}

/** A member that people may ask and command: a firewall, or a witness. */
export interface AdministeredNode extends TableNode, Omit<MovingNode, 'options' | 'dependencies'> {
  readonly flowFeed: FlowFeed;
  readonly coverage: CoverageBoard;
  readonly dependencies: TableNode['dependencies'] & {
    readonly counters: ReplicatorCounters;
    readonly logger: Logger;
    readonly disk?: Pick<LocalDisk, 'stamp'>;
    /** Default: that of the system. */
    readonly wallClockMs?: () => number;
  };
  readonly appliedIndex: number;
  /** Up to which the kernel has the log in every traffic group; on a witness, the table. */
  readonly kernelIndex: number;
  /** It is drained, its storage has failed, or its kernel cannot take the flows: a quorum would not make it ready. */
  readonly isDisqualified: boolean;
  readonly parts: Omit<MovingNode['parts'], 'firewall'> & {
    readonly departure: { readonly isDrained: boolean };
    readonly firewall?:
      | (MovingFirewall & {
          readonly proof: ProofParts;
          readonly context?: { readonly steering: () => Steering | null };
        })
      | null;
    /** null on a witness. */
    readonly flows: LocalFlows | null;
    readonly verification: Verification;
    readonly survey: Survey;
    readonly questions: Questions;
    readonly digestWatch: DigestWatch;
    readonly joinProgress: JoinProgress;
    readonly promotionTimes: PromotionTimes;
  };
  /** @param mode VRRP's, null without VRRP. */
  kernelSide(mode: VrrpMode | null): KernelSide;
  /** Commits the newest flows of this kernel, so that a reader finds them in the table. */
  settle(): Promise<void>;
  resyncNow(reason: string): Promise<void>;
}

/** Whether this firewall forwards without a quorum. Only its kernel then shows which connections are open. */
export function isOnItsOwn({ parts }: AdministeredNode): boolean {
  return !parts.consensus.status().quorum && parts.flows?.forwards === true;
}
