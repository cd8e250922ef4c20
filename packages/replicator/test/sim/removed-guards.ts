import type { Patch } from '../../../raft-ts/test/sim/compiled-sources.ts';
import type { Defect } from '../../../raft-ts/test/sim/defect-search.ts';

interface RemovedGuard extends Pick<Defect, 'patches' | 'conditions' | 'found' | 'seed'> {
  readonly guard: string;
  /** The kind of site; `async` when absent. */
  readonly site?: string;
}

const patch = (file: string, from: string, to = ''): Patch => ({ file: `src/${file}`, from, to });
const condition = (file: string, from: string, to: string): Patch => ({
  file: `sim/${file}`,
  from,
  to,
});

/** Every episode begins with this fault. */
const onlyFault = (name: string): Patch =>
  condition('simulation.ts', ': random.pick(names)', `: '${name}'`);

export const removedGuards: readonly RemovedGuard[] = [
  {
    guard: "a node is ready only when the active node's kernel is in the log",
    patches: [
      patch(
        'cluster/role/readiness.ts',
        'if (otherActiveOf(options, facts) === null) {',
        'if (true) {',
      ),
      patch(
        'cluster/role/not-ready.ts',
        'state.activeHasGap ? otherActiveOf',
        'false ? otherActiveOf',
      ),
    ],
    found: /readiness|survival/,
    site: 'sync-pair-reuse',
    seed: 7,
  },
  {
    guard: 'a node is ready only when its kernel has caught up',
    patches: [
      patch(
        'cluster/role/readiness.ts',
        'isDone = facts.kernelIndex >= readiness.index',
        'isDone = true',
      ),
    ],
    found: /readiness/,
    seed: 7,
  },
  {
    guard: "a MASTER's kernel is only added to",
    patches: [
      patch('cluster/role/outputs.ts', "if (facts.vrrp.mastering) return 'addOnly';"),
      patch(
        'cluster/role/outputs.ts',
        "role.name === 'standby' ? 'standby' : 'addOnly'",
        "role.name === 'promoting' ? 'addOnly' : 'standby'",
      ),
    ],
    found: /forwarding|no return|survival/,
    seed: 97,
  },
  {
    guard: 'a promotion injects what the kernel lacks',
    patches: [
      patch('replication/resync/promotion.ts', ') applier.enqueue(slot);', ') return;'),
      patch(
        'replication/resync/promotion.ts',
        'applier.enqueue(slot);\n    return true',
        'return true',
      ),
      patch('replication/resync/active-scan.ts', '!(flags & RowFlag.seenInKernel) &&', 'false &&'),
    ],
    found: /survival/,
    site: 'sync',
    seed: 854,
  },
  {
    guard: 'a promotion does not restore what has ended in this kernel',
    patches: [
      patch('replication/resync/inspection.ts', 'return wasInKernel &&', 'return false &&'),
    ],
    found: /no return|stays ended/,
    site: 'ended',
    seed: 5,
  },
  {
    guard: 'flows that the kernel destroys with an address have not ended',
    patches: [
      patch('replication/capture/destroys.ts', 'if (isSuspectDestroy(flow, portId))', 'if (false)'),
    ],
    found: /survival|forwarding/,
    site: 'async-mixed',
    seed: 40,
  },
  {
    guard: 'a former MASTER hands over the flows that only it has',
    patches: [
      patch(
        'replication/data-thread/planner/plan-end.ts',
        'return livesOn(wanted, entry, role)',
        'return false',
      ),
    ],
    found: /survival|the table lacks/,
    seed: 39,
  },
  {
    guard: 'the log refuses batches of a former epoch',
    patches: [
      patch(
        'cluster/log/cluster-state.ts',
        "if (!this.#isWriter(group, command)) return refused('stale-epoch');\n    if (command.sequence < group",
        'if (!this.#isWriter(group, command)) return accepted;\n    if (command.sequence < group',
      ),
    ],
    found: /one writer/,
    seed: 19,
  },
  {
    guard: 'a batch that was dropped is sent again',
    patches: [patch('replication/capture/outbox.ts', "batch.state = 'again';")],
    found: /recovery|readiness|survival/,
    seed: 2,
  },
  {
    guard: 'a fenced MASTER activates when the epoch is free',
    patches: [
      patch(
        'cluster/role/step.ts',
        'return mayClaim && isFree ? claim(turn) : null;',
        'return null;',
      ),
    ],
    found: /recovery/,
    seed: 20,
  },
  {
    guard: 'a planned move waits until keepalived has noticed a dead standby',
    patches: [patch('cluster/role/contact.ts', 'noticedMs = 6_000', 'noticedMs = 0')],
    found: /rank/,
    seed: 1761,
  },
  {
    guard: 'an isolated MASTER loses to one with a quorum',
    patches: [patch('cluster/role/rank.ts', 'isSilent ? TrackAge.old', 'false ? TrackAge.old')],
    found: /rank/,
    seed: 15,
  },
  {
    guard: 'a MASTER keeps its value without a quorum',
    patches: [
      patch('cluster/role/rank.ts', 'offered, state.trackValue, Number(hasWon)', 'offered'),
    ],
    found: /rank/,
    seed: 86,
  },
  {
    guard: 'standbys step back for a silent MASTER',
    patches: [patch('cluster/role/readiness.ts', 'state.contact.isLost ||', 'state.isCutOff ||')],
    found: /rank/,
    seed: 40,
  },
  {
    guard: 'a standby that is behind ranks below a silent MASTER',
    patches: [patch('cluster/role/rank.ts', 'wasFresh && isNext(turn)', 'true')],
    found: /rank/,
    seed: 36,
  },
  {
    guard: "the MASTER's liveness script fails last",
    patches: [patch('cluster/role/rank.ts', 'ahead: -2_500', 'ahead: 0')],
    found: /rank/,
    seed: 532,
  },
  {
    guard: 'a failed check moves the VIPs although no standby is ready',
    patches: [patch('cluster/role/rank.ts', 'if (hasFailedCheck(turn))', 'if (false)')],
    found: /rank/,
    site: 'sync',
    seed: 12,
  },
  {
    guard: 'a witness passes leadership on',
    patches: [
      patch('cluster/role/placement.ts', '=== 0 ? leadershipToFirewall(turn)', '=== 0 ? null'),
    ],
    found: /recovery/,
    seed: 1,
  },
  {
    guard: 'a standby deletes the entries that the table lacks',
    patches: [
      patch('replication/resync/standby-scan.ts', "action === 'delete' && !isOutdated", 'false'),
    ],
    found: /recovery/,
    site: 'sync-pair-reuse',
    seed: 6,
  },
  {
    guard: 'a touch does not hide a missing flow from a resync',
    patches: [
      patch(
        'cluster/log/state-machine.ts',
        'listener.onFlowTouched(slot);',
        'table.setLocalIndex(slot, this.#index); listener.onFlowTouched(slot);',
      ),
    ],
    found: /readiness/,
    site: 'async-long-faults',
    seed: 61,
  },
  {
    guard: 'a resync that a snapshot interrupts proves nothing',
    patches: [
      patch(
        'replication/inject/applier.ts',
        'const changes = this.#modeChanges;',
        'const changes = this.#mode;',
      ),
      patch(
        'replication/inject/applier.ts',
        'changes === this.#modeChanges',
        'changes === this.#mode',
      ),
    ],
    // The dump has to outlast the snapshot and the active node's next heartbeat.
    conditions: [
      onlyFault('cut-member-link'),
      condition('site-plan.ts', '[3, 3, 30, 300, 1_500]', '[4_000]'),
      condition('site-plan.ts', '[4, 4_096]', '[4]'),
    ],
    found: /readiness/,
    seed: 9,
  },
  {
    guard: 'a former MASTER proves its readiness again',
    patches: [
      patch(
        'cluster/role/outputs.ts',
        "if (state.readiness.name !== 'ready') resetReadiness(turn);",
      ),
    ],
    found: /readiness/,
    site: 'async-pair-reuse',
    seed: 70,
  },
  {
    guard: 'a second MASTER does not become ready',
    patches: [
      patch(
        'cluster/role/not-ready.ts',
        "state.injection === 'addOnly' && active !== null",
        'false',
      ),
    ],
    // A daemon has to restart within a split brain.
    conditions: [
      onlyFault('split-vrrp'),
      condition('simulation.ts', 'second = random.pick(names)', "second = 'killed-daemon'"),
      condition('simulation.ts', 'isPair = random.chance(0.25)', 'isPair = true'),
      condition('simulation.ts', ': shortMs', ": name === 'split-vrrp' ? 11_000 : 3_000"),
    ],
    found: /readiness/,
    site: 'async-mixed',
    seed: 41,
  },
  {
    guard: 'a standby creates new flows before they are committed',
    patches: [
      patch(
        'replication/data-thread/peer-records.ts',
        '!options.applier.writesKernel ||',
        'true ||',
      ),
    ],
    found: /survival|the table lacks/,
    seed: 1,
  },
  {
    guard: 'a standby reports the flows that it forwards',
    patches: [patch('replication/data-thread/local-events.ts', 'portId === 0 &&', 'false &&')],
    found: /forwarding|survival|recovery|no return/,
    site: 'routed',
    seed: 2,
  },
  {
    guard: 'the firewall that saw the SYN leaves SYN_SENT before the SYN-ACK passes',
    patches: [
      patch('replication/data-thread/arrivals.ts', "awaited.has(node ?? '') ||"),
      patch('replication/data-thread/arrivals.ts', 'awaited.size > 0 &&', 'false &&'),
    ],
    found: /opening/,
    site: 'routed-blackout',
    seed: 1,
  },
  {
    guard: 'a flow with SNAT claims its port on all firewalls before its first reply passes',
    patches: [
      patch(
        'replication/data-thread/arrivals.ts',
        'flow.status & ConntrackStatus.sourceNat',
        'false',
      ),
      patch(
        'replication/data-thread/planner/plan-record.ts',
        'result: WriteResult.clashed',
        'result: WriteResult.taken',
      ),
    ],
    found: /delivery|forwarding/,
    site: 'routed',
    seed: 24,
  },
  {
    guard: 'a commit changes only its own generation',
    patches: [patch('replication/data-thread/commits.ts', 'else if (!known.isLogged) continue;')],
    found: /opening|forwarding|survival|recovery|no return/,
    site: 'hasty',
    seed: 2,
  },
  {
    guard: 'a held reply waits for the kernels or the commit',
    patches: [patch('replication/data-thread/sync-replies.ts', 'takenBy.includes(id)', 'true')],
    found: /sync/,
    site: 'sync',
    seed: 1,
  },
  {
    guard: "a held flow is looked up after the kernel's earlier events",
    patches: [
      patch('replication/data-thread/rounds.ts', 'await readEvents(ports.kernel, ports.clock);'),
    ],
    found: /survival|sync|no return/,
    site: 'sync',
    seed: 18,
  },
  {
    guard: 'a successor keeps the connections that it has in SYN_RECV',
    patches: [patch('replication/kernel/entry-timeouts.ts', 'if (mayBeEstablished)', 'if (false)')],
    found: /survival/,
    site: 'sync',
    seed: 99,
  },
  {
    guard: 'a firewall whose keepalived cannot take the VIPs is no standby',
    patches: [patch('health/facts/traffic.ts', 'rowOf(it).blocksTakeover', 'false')],
    found: /safe verdict/,
    site: 'verdict',
    seed: 47,
  },
  {
    guard: 'a safe verdict needs a proof',
    patches: [
      patch('health/judge/risk.ts', 'rowOf(it).risksSessions', 'false'),
      patch('health/judge/risk.ts', "it.proof?.state !== 'fresh'", 'false'),
    ],
    found: /safe verdict/,
    site: 'verdict',
    seed: 15,
  },
  {
    guard: 'a daemon reports its stop',
    patches: [patch('health/facts/own-plans.ts', 'if (this.#isStopping)', 'if (false)')],
    found: /planned work|safe verdict/,
    site: 'verdict',
    seed: 11,
  },
  {
    guard: 'a drain is a planned change',
    patches: [
      patch('health/facts/cluster-facts.ts', "report.notReady?.reason === 'drained'", 'false'),
    ],
    found: /planned work/,
    site: 'verdict',
    seed: 3,
  },
  {
    guard: 'a plan explains only the problems that it expects',
    patches: [patch('health/judge/plans.ts', 'isAmong(problem, it.codes, it.reasons)', 'true')],
    found: /lasting fault/,
    site: 'verdict',
    seed: 3,
  },
  {
    guard: 'a member reports the problems of its host',
    patches: [patch('health/report.ts', 'kindOf(code)?.isShared', 'false')],
    found: /lasting fault/,
    site: 'verdict',
    seed: 4,
  },
];
