import type { FlowFields } from '@raftwall/flow-table';
import { Protocol, TcpState } from '@raftwall/netlink/constants';
import type { Domain } from '../../flows/domain.ts';
import { sameReply } from '../../flows/flow-place.ts';
import { isClosingTcp, stageOf } from '../../flows/flow-progress.ts';
import { copyOfFlow } from '../../flows/packed-flows.ts';
import {
  checksWindows,
  hasTrackedPackets,
  hasUnacknowledgedData,
  isClosedTcp,
  isHalfOpenTcp,
  isOpenTcp,
  isReplied,
} from '../../flows/tcp-tracking.ts';
import type { NodeContext } from '../../log/node-context.ts';
import type { Admission } from '../../path/admission.ts';
import { Shared } from '../../path/channel.ts';
import { graceSeconds } from '../../path/hold.ts';
import type { PathClient } from '../../path/path-client.ts';
import type { NodeKernel } from '../../ports.ts';
import type { Applier } from '../inject/applier.ts';
import type { FlowOwners } from './flow-owners.ts';

export interface ForwardedFlowsDependencies extends Pick<NodeContext, 'table'> {
  readonly kernel: NodeKernel;
  readonly domain: Domain;
  readonly admission: Admission;
  readonly applier: Applier;
  readonly isForwarding: () => boolean;
  readonly isReady: () => boolean;
  readonly path: PathClient;
  readonly steering: () => FlowOwners | null;
}

/** An established connection with less left is about to expire: it is idle, and the kernel has seen only a part of it. */
export const expiringSeconds = 150;
/** Less than this may come from rounding. */
const roundingSeconds = 2;
/** A row has the timeout of the active node's last dump. The pause between two dumps is at most 20 s. */
const expiredRowSecondsMax = 22;
/** Of the flows that wait for a look-up. */
const flowsMax = 65_536;

/** Finds the entries of a standby's kernel that packets have made or renewed without an event, shares them, and keeps them from deletion. */
export class ForwardedFlows {
  readonly #dependencies: ForwardedFlowsDependencies;

  #expired: FlowFields[] = [];
  #examining = 0;

  constructor(dependencies: ForwardedFlowsDependencies) {
    this.#dependencies = dependencies;
  }

  /** The log deletes a row. @returns whether its entry stays, or is deleted later */
  sparesEntry(row: FlowFields): boolean {
    // The flow has closed, or an operator has deleted it.
    if (isOpenTcp(row) || isClosedTcp(row)) return false;
    // A row's timeout counts from when it is applied, so it shows nothing on a node that is catching up.
    if (row.timeoutSeconds > expiredRowSecondsMax && this.#dependencies.isReady()) return false;
    if (!this.#dependencies.isForwarding() || this.#examining >= flowsMax) return false;
    this.#examining += 1;
    if (this.#expired.push(copyOfFlow(row)) === 1) void this.#examineExpired();
    return true;
  }

  /** A dump shows an entry without a row. @returns whether it stays */
  keepsExtra(entry: FlowFields): boolean {
    const { admission, path } = this.#dependencies;
    if (!admission.isAdmitted(entry)) return true;
    // Only packets make an entry that checks windows.
    const isLive = isOpenTcp(entry)
      ? checksWindows(entry) || hasTrackedPackets(entry)
      : this.#isRenewed(entry);
    if (isLive) path.share(entry);
    return isLive;
  }

  /** A dump shows an entry that has a row. @returns whether it is ahead of the row */
  inspect(slot: number, row: FlowFields, entry: FlowFields): boolean {
    const { applier, path, steering } = this.#dependencies;
    const isSame = sameReply(row, entry);
    // A former owner may have the tuple's earlier connection.
    if (isOpenTcp(row) && !(isSame && isOpenTcp(entry)) && steering()?.isOwnedElsewhere(row))
      return false;
    // The tuple's next handshake, whose events are still on their way.
    if (isClosingTcp(row) && stageOf(entry) < TcpState.established) return true;
    // Packets have finished its close. Beside an open row, a closed entry may be of the tuple's earlier connection.
    const isCloser = isClosingTcp(row) && stageOf(entry) > stageOf(row);
    if (isSame && isCloser && !applier.hold.isExtended(entry)) return true;
    if (!isSame && !isReplied(entry)) return false;
    if (!isOpenTcp(entry)) {
      // The row may have a grace that a packet has since taken from the active node's entry.
      const grace = isClosedTcp(entry) ? 0 : graceSeconds;
      const isLater = entry.timeoutSeconds + grace > row.timeoutSeconds + roundingSeconds;
      // Otherwise the resync extends its timeout, which would hide a packet that has come since the dump.
      const isNews = isLater || entry.protocol !== Protocol.tcp;
      if (!isSame || stageOf(row) !== stageOf(entry) || !isNews) return false;
      // A repeated FIN takes a half-closed connection to TIME_WAIT, where its data still passes.
      const isInUse = stageOf(entry) === TcpState.timeWait && !applier.hold.isExtended(entry);
      if (!isInUse && !this.#isRenewed(entry)) return false;
      path.share(entry);
    } else if (isSame && stageOf(row) < TcpState.established) path.share(entry);
    else if (checksWindows(entry) && (!isSame || isClosingTcp(row)))
      path.share(entry, isClosingTcp(row) ? Shared.successor : Shared.rival);
    else if (!isSame || isClosingTcp(row) || !hasTrackedPackets(entry)) return false;
    else if (entry.timeoutSeconds >= expiringSeconds) {
      // Its packets renew it here alone. Five days later the active node would let it expire.
      if (2 * row.timeoutSeconds >= applier.hold.rearmedSeconds(row)) return false;
      path.share(entry);
    } else if (hasUnacknowledgedData(entry)) {
      applier.excuseWindows(entry);
      path.share(entry);
    } else {
      // A new entry has tracked no packets, so a dead connection is not renewed for ever.
      applier.recreate(slot);
      path.share(entry);
    }
    return true;
  }

  /** A packet replaces a standby's extended timeout by the protocol's own. */
  #isRenewed(entry: FlowFields): boolean {
    const { hold } = this.#dependencies.applier;
    return !isClosedTcp(entry) && entry.timeoutSeconds > 0 && !hold.isExtended(entry);
  }

  /** These flows have expired on the active node. Packets may have passed here since the last report. */
  async #examineExpired(): Promise<void> {
    const { kernel, table, applier, path } = this.#dependencies;
    // The rest of the batch follows.
    await Promise.resolve();
    const rows = this.#expired;
    this.#expired = [];
    const onFound = (position: number, entry: FlowFields, isAhead: boolean): void => {
      const row = rows[position]!;
      if (table.find(row) >= 0 || isAhead) return;
      const isRenewed = this.#isRenewed(entry) || applier.hold.outlastsHold(entry);
      const isLive = stageOf(entry) >= stageOf(row) && isRenewed;
      if (!isLive) applier.deleteKernelEntry(row);
      // It may be the copy that a claim has made. The end of a handshake causes an event.
      else if (!isHalfOpenTcp(entry)) path.share(entry);
    };
    // After a failure the next resync decides.
    await kernel.lookup(rows, 'original', onFound).catch(() => undefined);
    this.#examining -= rows.length;
  }
}
