import type { ReplicatorCounters } from '@raftwall/replicator';
import { Counter, type Registry } from 'prom-client';

interface PlainCounter {
  readonly name: string;
  readonly help: string;
  readonly read: (counters: ReplicatorCounters) => number;
}

interface LabelledCounter {
  readonly name: string;
  readonly help: string;
  readonly label: string;
  readonly read: (counters: ReplicatorCounters) => Readonly<Record<string, number>>;
}

const PLAIN: readonly PlainCounter[] = [
  {
    name: 'raftwall_kernel_malformed_messages_total',
    help: 'Malformed kernel messages that were skipped',
    read: (it) => it.malformedMessages,
  },
  {
    name: 'raftwall_capture_outside_domain_events_total',
    help: 'Kernel events of flows excluded by the replication filter',
    read: (it) => it.outsideDomain,
  },
  {
    name: 'raftwall_capture_outside_groups_events_total',
    help: 'Kernel events of flows that no traffic group selects',
    read: (it) => it.outsideGroups,
  },
  {
    name: 'raftwall_capture_not_admitted_events_total',
    help: 'Kernel events of flows that do not yet qualify for replication, such as unreplied ones',
    read: (it) => it.notAdmitted,
  },
  {
    name: 'raftwall_early_copies_total',
    help: 'New flows that this standby has created in its kernel before their commit',
    read: (it) => it.earlyCopies,
  },
  {
    name: 'raftwall_early_copies_skipped_total',
    help: 'Early copies that this standby has left to their commit, because it was busy or its kernel was full',
    read: (it) => it.earlyCopiesSkipped,
  },
  {
    name: 'raftwall_relay_reported_flows_total',
    help: 'Changes of flows that pass this standby, as reported to the active node',
    read: (it) => it.relayed,
  },
  {
    name: 'raftwall_relay_dropped_flows_total',
    help: 'Changes of flows that pass this standby and were left to a resync, because too many were waiting',
    read: (it) => it.relayDropped,
  },
  {
    name: 'raftwall_asymmetric_fetched_flows_total',
    help: 'Flows that this firewall has fetched from another one for a held packet',
    read: (it) => it.asymmetricFetched,
  },
  {
    name: 'raftwall_asymmetric_late_flows_total',
    help: 'Flows whose held packets passed at the deadline, because a firewall did not answer',
    read: (it) => it.asymmetricLate,
  },
  {
    name: 'raftwall_sync_protected_flows_total',
    help: 'Flows in mode sync that were replicated before their first reply passed',
    read: (it) => it.syncProtected,
  },
  {
    name: 'raftwall_capture_table_full_total',
    help: 'Flows that were not replicated because the table is full',
    read: (it) => it.tableFull,
  },
  {
    name: 'raftwall_capture_lookups_total',
    help: 'Flows read from the kernel because their events were incomplete or out of order',
    read: (it) => it.lookups,
  },
  {
    name: 'raftwall_capture_lookups_dropped_total',
    help: 'Flow lookups dropped because the queue was full; a resync finds these flows',
    read: (it) => it.lookupsDropped,
  },
  {
    name: 'raftwall_capture_touches_total',
    help: 'Timeout refreshes replicated; the kernel sends no event for them',
    read: (it) => it.touches,
  },
  {
    name: 'raftwall_kernel_rearmed_total',
    help: 'Extended timeouts reset to normal when this node took over the traffic',
    read: (it) => it.rearmed,
  },
  {
    name: 'raftwall_kernel_windows_excused_total',
    help: 'TCP flows set to be_liberal after this node stopped being active, because their window state is stale',
    read: (it) => it.windowsExcused,
  },
  {
    name: 'raftwall_capture_operations_total',
    help: 'Flow operations proposed, after coalescing',
    read: (it) => it.operationsProposed,
  },
  {
    name: 'raftwall_capture_batches_total',
    help: 'Batches of flow operations proposed',
    read: (it) => it.batchesProposed,
  },
  {
    name: 'raftwall_capture_restarts_total',
    help: 'Times capture restarted because a batch was lost or too many operations were uncommitted',
    read: (it) => it.captureRestarts,
  },
  {
    name: 'raftwall_capture_expectations_total',
    help: 'Expectation operations proposed',
    read: (it) => it.expectationsProposed,
  },
  {
    name: 'raftwall_capture_expectations_dropped_total',
    help: 'Expectations dropped while waiting for their master flow; a resync finds them',
    read: (it) => it.expectationsDropped,
  },
  {
    name: 'raftwall_apply_expectations_total',
    help: 'Expectations written to the kernel',
    read: (it) => it.expectationsInjected,
  },
  {
    name: 'raftwall_apply_queue_dropped_total',
    help: 'Flows dropped because the kernel write queue was full; a resync finds them',
    read: (it) => it.applierDropped,
  },
  {
    name: 'raftwall_apply_incomplete_total',
    help: 'Times a flow was not written to the kernel because its sequence adjustment is unknown',
    read: (it) => it.incomplete,
  },
  {
    name: 'raftwall_kernel_no_room_total',
    help: 'Flows not written to the kernel because its conntrack table is nearly full',
    read: (it) => it.noRoom,
  },
  {
    name: 'raftwall_kernel_event_overruns_total',
    help: 'Times the kernel dropped events because the receive buffer was full',
    read: (it) => it.overruns,
  },
  {
    name: 'raftwall_table_digests_compared_total',
    help: "Comparisons of this node's table digest with the active node's",
    read: (it) => it.digestsCompared,
  },
  {
    name: 'raftwall_table_digests_different_total',
    help: 'Table digest comparisons that showed a difference from the active node',
    read: (it) => it.digestsDifferent,
  },
  {
    name: 'raftwall_kernel_digests_compared_total',
    help: "Comparisons of the kernel's digest with the table's, made while no change was pending",
    read: (it) => it.kernelDigestsCompared,
  },
  {
    name: 'raftwall_kernel_digests_different_total',
    help: 'Kernel digest comparisons that showed a difference although no flow differed',
    read: (it) => it.kernelDigestsDifferent,
  },
  {
    name: 'raftwall_reconciles_total',
    help: 'Resyncs of the kernel and the table',
    read: (it) => it.reconciles,
  },
  {
    name: 'raftwall_reconcile_repairs_total',
    help: 'Missing, different or extra flows found by resyncs',
    read: (it) => it.reconcileRepairs,
  },
];

const LABELLED: readonly LabelledCounter[] = [
  {
    name: 'raftwall_relay_conflicts_total',
    help: 'Flows that this node has refused because another flow had one of their tuples; `reply` is a clash of NAT ports',
    label: 'tuple',
    read: (it) => it.relayConflicts,
  },
  {
    name: 'raftwall_capture_events_total',
    help: 'Conntrack events received, by kind',
    label: 'kind',
    read: (it) => it.events,
  },
  {
    name: 'raftwall_apply_operations_total',
    help: 'Committed flow operations applied to the table, by effect',
    label: 'operation',
    read: (it) => it.operationsApplied,
  },
  {
    name: 'raftwall_apply_refused_operations_total',
    help: 'Committed batches that every member rejected, by reason',
    label: 'reason',
    read: (it) => it.operationsRefused,
  },
  {
    name: 'raftwall_kernel_commands_total',
    help: 'Commands executed by the kernel, by type',
    label: 'verb',
    read: (it) => ({
      create: it.kernelCreates,
      update: it.kernelUpdates,
      delete: it.kernelDeletes,
    }),
  },
  {
    name: 'raftwall_foreign_deletes_total',
    help: 'Flows that another program deleted from the kernel, by outcome',
    label: 'outcome',
    read: (it) => it.foreignDeletes,
  },
  {
    name: 'raftwall_kernel_failures_total',
    help: 'Commands rejected by the kernel, by errno',
    label: 'errno',
    read: (it) => it.kernelFailures,
  },
  {
    name: 'raftwall_apply_attributes_refused_total',
    help: 'Flows that the kernel accepted only without an attribute, by attribute',
    label: 'attribute',
    read: (it) => it.attributesRefused,
  },
  {
    name: 'raftwall_apply_expectation_failures_total',
    help: 'Expectations rejected by the kernel, by errno',
    label: 'errno',
    read: (it) => it.expectationFailures,
  },
  {
    name: 'raftwall_sync_unprotected_flows_total',
    help: 'Flows in mode sync of which a reply passed before they were replicated, by reason',
    label: 'reason',
    read: (it) => it.syncUnprotected,
  },
  {
    name: 'raftwall_activations_total',
    help: 'Activations, by outcome',
    label: 'outcome',
    read: (it) => ({ accepted: it.activationsAccepted, refused: it.activationsRefused }),
  },
  {
    name: 'raftwall_proposal_retries_total',
    help: 'Control proposals of this node that failed and were retried, by command',
    label: 'command',
    read: (it) => it.retries,
  },
];

/** Adds what the replicator counts; the figures are read when somebody scrapes. */
export function registerReplicatorMetrics(registry: Registry, counters: ReplicatorCounters): void {
  for (const { name, help, read } of PLAIN) {
    new Counter({
      name,
      help,
      registers: [registry],
      collect() {
        this.reset();
        this.inc(read(counters));
      },
    });
  }
  for (const { name, help, label, read } of LABELLED) {
    new Counter({
      name,
      help,
      labelNames: [label],
      registers: [registry],
      collect() {
        this.reset();
        for (const [value, count] of Object.entries(read(counters))) {
          this.inc({ [label]: value }, count);
        }
      },
    });
  }
}
