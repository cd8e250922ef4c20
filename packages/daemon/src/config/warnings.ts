import { CAPTURE_FILTER_DEFAULTS } from './capture-options.ts';
import type { TimingProfile } from './cluster-options.ts';
import { hiddenRuleWarnings } from './hidden-rules.ts';
import { overlap, parsePrefix, parsePrefixes } from './ip.ts';
import type { DaemonConfig } from './options.ts';
import { ADVERT_INTERVAL_MS_DEFAULT } from './vrrp-options.ts';
import { type ConfigWarning, warningText } from './warning-text.ts';

/** What is allowed and yet likely to disappoint; one sentence each. */
export function warningsOf(config: DaemonConfig): string[] {
  return configWarnings(config).map(warningText);
}

export function configWarnings(config: DaemonConfig): ConfigWarning[] {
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

function voterWarnings({ cluster, node, peers, vrrp }: DaemonConfig): ConfigWarning[] {
  const warnings: ConfigWarning[] = [];
  if (cluster.members.length === 2 && !node.join && vrrp?.mode !== 'follow') {
    warnings.push({
      found: 'cluster.members has two voters',
      meaning: 'no leader is elected if either fails',
      remedy: 'use vrrp.mode follow, or add a witness',
    });
  }
  if (peers.insecure && cluster.members.length > 1) {
    warnings.push({
      found: 'peers.insecure is true',
      meaning: 'anyone who can reach the peer port can read and write the flow table',
      remedy: 'use tls unless the link is private',
    });
  }
  return warnings;
}

function steeringWarnings({ steering, replication }: DaemonConfig): ConfigWarning[] {
  if (!steering || !replication) return [];
  const modes = [replication.default, ...replication.rules.map(({ mode }) => mode)];
  return [
    ...(modes.includes('delayed')
      ? [
          {
            found: 'the replication mode delayed acts as async with steering',
            remedy: 'use async or none instead',
          },
        ]
      : []),
    ...(replication.asymmetric
      ? [
          {
            found: 'replication.asymmetric only slows steering down',
            remedy: 'remove it when all firewalls steer',
          },
        ]
      : []),
  ];
}

function witnessWarnings({ cluster, node, vrrp }: DaemonConfig): ConfigWarning[] {
  if (!node.witness) return [];
  const warnings: ConfigWarning[] = [];
  if (cluster.members.length === 1 && !node.join) {
    warnings.push({
      found: 'node.witness is true on the only member',
      meaning: 'no node can carry traffic',
      remedy: 'add a firewall to cluster.members',
    });
  }
  if (vrrp !== null) {
    warnings.push({
      found: 'vrrp is ignored',
      meaning: 'a witness carries no traffic',
      remedy: 'remove the section',
    });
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
function filterWarnings(config: DaemonConfig): ConfigWarning[] {
  const defaults: readonly string[] = CAPTURE_FILTER_DEFAULTS.ignoreAddresses;
  return config.cluster.virtualAddresses.flatMap((address) => {
    const prefix = ignoringPrefix(config, address);
    if (prefix === null || defaults.includes(prefix)) return [];
    return {
      found: `capture.filter.ignoreAddresses has ${prefix}, which contains the virtual IP ${address}`,
      meaning: 'flows with NAT to it are not replicated',
      remedy: 'to ignore only clients and servers, use capture.filter.ignoreEndpoints',
    };
  });
}

function shadowWarnings({ kernel, node, peers }: DaemonConfig): ConfigWarning[] {
  // In a file from `init --trial` or `join`, it is no mistake.
  if (kernel.apply || node.witness || peers.tls?.caKey) return [];
  return [
    {
      found: 'kernel.apply is false',
      meaning: 'this node writes nothing into its kernel and is never ready to take over',
      remedy: '`raftwall trial accept` ends the trial',
    },
  ];
}

function groupWarnings({ cluster, vrrp }: DaemonConfig): ConfigWarning[] {
  const groups = vrrp?.groups ?? [];
  if (groups.length < 2) return [];
  const loose = cluster.virtualAddresses.filter(
    (address) => !groups.some((group) => group.virtualAddresses.includes(address)),
  );
  return loose.map((address) => ({
    found: `${address} belongs to no group of vrrp.groups`,
    meaning: 'when this VIP is lost, every group suspends its deletes',
    remedy: 'list it in the virtualAddresses of its group',
  }));
}

/**
 * Rule V7: the largest election timeout plus 100 ms must be below the master-down interval, three adverts.
 * In the mode follow it does not apply, because a takeover waits for no election.
 * @returns A sentence that says what does not fit, or null.
 */
export function timingMisfit(timing: TimingProfile, advertIntervalMs: number): string | null {
  const misfit = timingWarning(timing, advertIntervalMs);
  return misfit && warningText(misfit);
}

function timingWarning(timing: TimingProfile, advertIntervalMs: number): ConfigWarning | null {
  const neededMs = timing.electionTimeoutMsMax + 100;
  const masterDownMs = 3 * advertIntervalMs;
  if (neededMs < masterDownMs) return null;
  return {
    found: `cluster.timing ${timing.name} elects within ${timing.electionTimeoutMsMax} ms, which plus 100 ms is not below keepalived's master-down interval of ${masterDownMs} ms`,
    remedy: `use a faster timing or an advert_int above ${(neededMs / 3000).toFixed(2)} s`,
  };
}

function timerWarnings({ cluster, vrrp }: DaemonConfig): ConfigWarning[] {
  if (vrrp === null || vrrp.mode === 'follow') return [];
  const misfit = timingWarning(cluster.timing, vrrp.advertIntervalMs ?? ADVERT_INTERVAL_MS_DEFAULT);
  return misfit === null ? [] : [misfit];
}

function fileWarnings({ vrrp }: DaemonConfig): ConfigWarning[] {
  const files = vrrp === null ? [] : [vrrp.fifo, ...vrrp.groups.map((group) => group.trackFile)];
  return files
    .filter((file) => /^\/(run|tmp|var\/run|dev\/shm)\//.test(file))
    .map((file) => ({
      found: `${file} is in a directory that may be removed and created again`,
      meaning: 'keepalived then no longer sees the file',
      remedy: 'use a directory that outlives the daemon',
    }));
}
