import { errnoName, kernelIncarnation } from '@raftwall/netlink';
import {
  type LocalDisk,
  onBrokenInvariant,
  Replicator,
  ReplicatorCounters,
  Witness,
} from '@raftwall/replicator';
import { withDeclaredInterval } from '../config/declared-interval.ts';
import { withDeclaredVips } from '../config/declared-vips.ts';
import type { MemberComparison } from '../health/compare/member-comparison.ts';
import { readFirewallFacts, readWitnessFacts } from '../health/members/host-facts.ts';
import type { Host } from '../host/host.ts';
import { programOf } from '../kernel/port-owner.ts';
import { HostProxySockets } from '../kernel/proxy-sockets.ts';
import { replicatorOptions, witnessOptions } from '../part-options.ts';
import { additionsReader } from '../path-checks/additions.ts';
import { HostNetwork } from '../path-checks/host-network.ts';
import { openTakeoverStore } from '../path-checks/takeover-store.ts';
import { ruleSearch, timeoutPolicyRule, transparentProxyRule } from '../rules/rule-search.ts';
import type { SharedState } from '../settings/shared-state.ts';
import { VERSION } from '../version.ts';
import type { Storage } from './storage.ts';
import type { Wiring } from './wiring.ts';

/** Parts that are built from the member, and so are null at first. */
interface LaterParts {
  readonly shared: () => SharedState | null;
  readonly comparison: () => MemberComparison | null;
}

export function makeWitness(wiring: Wiring, storage: Storage): Witness {
  return new Witness(witnessOptions(wiring.config(), VERSION), storage.applied.index, {
    ...storage,
    clock: wiring.clock,
    logger: wiring.logger,
    counters: new ReplicatorCounters(),
    hostFacts: () => readWitnessFacts(wiring.config()),
  });
}

export function makeReplicator(
  wiring: Wiring,
  storage: Storage,
  host: Host,
  disk: LocalDisk,
  later: LaterParts,
): Replicator {
  const conf = host.vrrp.lastConf();
  const options = replicatorOptions(
    withDeclaredInterval(withDeclaredVips(wiring.config(), conf), conf),
    host.kernel.timeouts(),
    kernelIncarnation(),
    VERSION,
  );
  const hasProxyRule = ruleSearch(host.ruleset, transparentProxyRule);
  const hasPolicyRule = ruleSearch(host.ruleset, timeoutPolicyRule);
  const replicator: Replicator = new Replicator(options, storage.applied.index, {
    disk,
    kernel: host.kernel,
    dataChannel: host.dataChannel,
    routeSink: host.routeSink,
    failoverManager: host.failoverManager,
    steeringKernel: host.steering,
    sharedStateLack: (isReady) => later.shared()?.lack(isReady) ?? null,
    rulesLack: () => later.shared()?.rulesLack ?? null,
    joinBlocker: () => wiring.joinGate.reason,
    moveBlockers: wiring.moveBlockers,
    onSets: (...applied) => later.shared()?.sets.onApplied(...applied),
    addresses: host.addresses,
    declaredVips: () => host.vrrp.vips()?.map(({ address }) => address) ?? [],
    openNetwork: (group) => ({
      network: new HostNetwork(
        host.addresses.monitor,
        additionsReader(wiring.config(), group, host.vrrp),
      ),
      store: openTakeoverStore(wiring.config().node.dataDir, group, wiring.logger),
    }),
    proxySockets: new HostProxySockets({
      mayHaveProxy: () => hasProxyRule() ?? true,
      logger: wiring.logger,
    }),
    hasTimeoutPolicies: () => hasPolicyRule() ?? false,
    portsOf: (group) => host.vrrp.portsOf(group),
    clock: wiring.clock,
    logger: wiring.logger,
    counters: new ReplicatorCounters(),
    errnoName,
    programOf,
    hostFacts: async () => {
      const profile = (await later.comparison()?.refresh()) ?? null;
      return await readFirewallFacts(wiring.config(), profile, host);
    },
    state: storage.state,
    table: storage.table,
  });
  onBrokenInvariant(wiring.clock, (error) => replicator.recoverFrom(error));
  host.kernel.onMalformed = () => void replicator.dependencies.counters.malformedMessages++;

  // New rules may change the coverage, or switch the events of some flows off.
  host.ruleset.onChange(() => {
    for (const { parts } of replicator.groups) parts.resync.pace.requireFull();
  });
  return replicator;
}
