import { CAPTURE_FILTER_DEFAULTS } from './capture-options.ts';
import type { TimingProfile } from './cluster-options.ts';
import { hiddenRuleWarnings } from './hidden-rules.ts';
import { overlap, parsePrefix, parsePrefixes } from './ip.ts';
import type { DaemonConfig } from './options.ts';
import { ADVERT_INTERVAL_MS_DEFAULT } from './vrrp-options.ts';

/** What is allowed and yet likely to disappoint; one sentence each. */
export function warningsOf(config: DaemonConfig): string[] {
  return [
    ...voterWarnings(config),
    ...witnessWarnings(config),
    ...groupWarnings(config),
    ...filterWarnings(config),
    ...hiddenRuleWarnings(config.replication?.rules ?? []),
    ...steeringWarnings(config),
    ...timerWarnings(config),
    ...shadowWarnings(config),
    ...fileWarnings(config),
  ];
}

function voterWarnings({ cluster, node, peers, vrrp }: DaemonConfig): string[] {
  const warnings: string[] = [];
  if (cluster.members.length === 2 && !node.join && vrrp?.mode !== 'follow') {
    warnings.push(
      'cluster.members has two voters: no leader is elected if either fails; use vrrp.mode follow, or add a witness',
    );
  }
  if (peers.insecure && cluster.members.length > 1) {
    warnings.push(
      'peers.insecure is true: anyone who can reach the peer port can read and write the flow table; use tls unless the link is private',
    );
  }
  return warnings;
}

function steeringWarnings({ steering, replication }: DaemonConfig): string[] {
  if (!steering || !replication) return [];
  const modes = [replication.default, ...replication.rules.map(({ mode }) => mode)];
  return [
    ...(modes.includes('delayed')
      ? ['the replication mode delayed acts as async with steering']
      : []),
    ...(replication.asymmetric
      ? ['replication.asymmetric only slows steering down: remove it when all firewalls steer']
      : []),
  ];
}

function witnessWarnings({ cluster, node, vrrp }: DaemonConfig): string[] {
  if (!node.witness) return [];
  const warnings: string[] = [];
  if (cluster.members.length === 1 && !node.join) {
    warnings.push('node.witness is true on the only member: no node can carry traffic');
  }
  if (vrrp !== null) {
    warnings.push('vrrp is ignored: a witness carries no traffic');
  }
  return warnings;
}

/** The entry of `capture.filter.ignoreAddresses` that contains the address, or null. */
export function ignoringPrefix({ capture }: DaemonConfig, address: string): string | null {
  const host = parsePrefix(address);
  const texts = capture.filter.ignoreAddresses;
  return texts[parsePrefixes(texts).findIndex((it) => host !== null && overlap(it, host))] ?? null;
}

/** Link-local virtual IPs are only next hops, and are in the default list. */
function filterWarnings(config: DaemonConfig): string[] {
  const defaults: readonly string[] = CAPTURE_FILTER_DEFAULTS.ignoreAddresses;
  return config.cluster.virtualAddresses.flatMap((address) => {
    const prefix = ignoringPrefix(config, address);
    if (prefix === null || defaults.includes(prefix)) return [];
    return `capture.filter.ignoreAddresses has ${prefix}, which contains the virtual IP ${address}: flows with NAT to it are not replicated; to ignore only clients and servers, use capture.filter.ignoreEndpoints`;
  });
}

function shadowWarnings({ kernel, node, peers }: DaemonConfig): string[] {
  // In a file from `init --trial` or `join`, it is no mistake.
  if (kernel.apply || node.witness || peers.tls?.caKey) return [];
  return [
    'kernel.apply is false: this node writes nothing into its kernel and is never ready to take over; `raftwall trial accept` ends the trial',
  ];
}

function groupWarnings({ cluster, vrrp }: DaemonConfig): string[] {
  const groups = vrrp?.groups ?? [];
  if (groups.length < 2) return [];
  const bare = groups.filter(({ virtualAddresses }) => virtualAddresses.length === 0);
  const loose = cluster.virtualAddresses.filter(
    (address) => !groups.some((group) => group.virtualAddresses.includes(address)),
  );
  return [
    ...bare.map(
      ({ name }) =>
        `the group ${name} of vrrp.groups has no virtual IP: after a restart raftwalld cannot detect that it is MASTER, and gives the group up; list the VIPs in its virtualAddresses`,
    ),
    ...loose.map(
      (address) =>
        `${address} belongs to no group of vrrp.groups: when this VIP is lost, every group suspends its deletes; list it in the virtualAddresses of its group`,
    ),
  ];
}

/**
 * Rule V7: the largest election timeout plus 100 ms must be below the master-down interval, three adverts.
 * In the mode follow it does not apply, because a takeover waits for no election.
 * @returns A sentence that says what does not fit, or null.
 */
export function timingMisfit(timing: TimingProfile, advertIntervalMs: number): string | null {
  const neededMs = timing.electionTimeoutMsMax + 100;
  const masterDownMs = 3 * advertIntervalMs;
  if (neededMs < masterDownMs) return null;
  return `cluster.timing ${timing.name} elects within ${timing.electionTimeoutMsMax} ms, which plus 100 ms is not below keepalived's master-down interval of ${masterDownMs} ms: use a faster timing or an advert_int above ${(neededMs / 3000).toFixed(2)} s`;
}

function timerWarnings({ cluster, vrrp, capture }: DaemonConfig): string[] {
  if (vrrp === null) return [];
  const warnings: string[] = [];
  const misfit = timingMisfit(cluster.timing, vrrp.advertIntervalMs ?? ADVERT_INTERVAL_MS_DEFAULT);
  if (misfit !== null && vrrp.mode !== 'follow') warnings.push(misfit);
  const heldMs = capture.destroyHoldMs;
  const adverts = 3 * (vrrp.advertIntervalMs ?? 0);
  if (heldMs < adverts) {
    warnings.push(
      `capture.destroyHoldMs is ${heldMs}, less than three VRRP advert intervals: ${adverts} ms is used instead`,
    );
  }
  return warnings;
}

function fileWarnings({ vrrp }: DaemonConfig): string[] {
  const files = vrrp === null ? [] : [vrrp.fifo, ...vrrp.groups.map((group) => group.trackFile)];
  return files
    .filter((file) => /^\/(run|tmp|var\/run|dev\/shm)\//.test(file))
    .map(
      (file) =>
        `${file} is in a directory that may be removed and created again, after which keepalived no longer sees the file; use a directory that outlives the daemon`,
    );
}
