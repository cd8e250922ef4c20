import { isIPv6 } from 'node:net';
import type { SurveyReport } from '@raftwall/admin-api/client';
import type { DaemonConfig } from '../../config/index.ts';
import { type Finding, failed, ok, orOk, skipped } from '../host/finding.ts';
import { type Host, sysctl } from '../host/host.ts';

const linuxMin = '5.14';
/** Flows a bucket beyond which each lookup walks a long list. */
const flowsPerBucketMax = 8;
/** Rule K15: nothing is created on a standby beyond this part of the limit. */
const createShare = 0.9;
/** An event takes about so many bytes; fewer than so many events of room overrun in any burst. */
const eventBytes = 1_280;
const eventsMin = 10_000;

type SysctlCheck = (value: number, config: DaemonConfig | null) => Finding;

const conntrack = 'net.netfilter.nf_conntrack_';

const sysctlChecks: Readonly<Record<string, SysctlCheck>> = {
  [`${conntrack}events`]: (value) => {
    const found = `nf_conntrack_events is ${value}`;
    if (value === 1) return ok('kernel.events', found);
    const remedy =
      'run `sysctl -w net.netfilter.nf_conntrack_events=1`, and put it into /etc/sysctl.d';
    if (value === 0) {
      const meaning =
        'flows emit no events, so they are replicated only by the next resync, seconds later';
      return failed('kernel-events-off', null, { found, meaning, remedy });
    }
    const meaning = 'flows that start while raftwalld is not running never emit events';
    return failed('kernel-settings', 'events', { found, meaning, remedy });
  },
  [`${conntrack}tcp_loose`]: (value) =>
    value === 0
      ? ok('kernel.tcp-loose', 'nf_conntrack_tcp_loose is 0')
      : failed('kernel-settings', 'tcp-loose', {
          found: `nf_conntrack_tcp_loose is ${value}`,
          meaning:
            'the kernel picks up unknown connections midstream. Such a flow lacks its NAT, and stays wrong when the replicated one arrives',
          remedy:
            'run `sysctl -w net.netfilter.nf_conntrack_tcp_loose=0` on all firewalls, and put it into /etc/sysctl.d',
        }),
  [`${conntrack}tcp_be_liberal`]: (value, config) => {
    const isStrict = config?.kernel.tcpWindowTracking === 'strict';
    if (value === 1 && isStrict) {
      return failed('kernel-settings', 'tcp-be-liberal', {
        found: 'nf_conntrack_tcp_be_liberal is 1, but kernel.tcpWindowTracking is strict',
        meaning: 'the kernel checks no TCP windows, so strict has no effect',
        remedy: 'set the sysctl to 0, or kernel.tcpWindowTracking to liberal',
      });
    }
    if (value === 1 || isStrict || config?.kernel.apply === false) {
      return ok('kernel.tcp-be-liberal', `nf_conntrack_tcp_be_liberal is ${value}`);
    }
    return failed('kernel-settings', 'tcp-be-liberal', {
      found: `nf_conntrack_tcp_be_liberal is ${value}`,
      meaning:
        'while the VIPs move, a firewall may see only one direction of a connection, mark it INVALID, and answer with RST. raftwalld sets it if it has the permission',
      remedy:
        'run `sysctl -w net.netfilter.nf_conntrack_tcp_be_liberal=1` on all firewalls, and put it into /etc/sysctl.d',
    });
  },
};

const forwardingOf = {
  IPv4: 'net.ipv4.ip_forward',
  IPv6: 'net.ipv6.conf.all.forwarding',
} as const;

/** Whether raftwalld can run on this kernel. */
export async function supportChecks(host: Host): Promise<Finding[]> {
  if ((await sysctl(host, `${conntrack}max`)) !== null) return await versionChecks(host);
  const trouble = {
    found: 'there is no /proc/sys/net/netfilter/nf_conntrack_max',
    meaning: 'this kernel tracks no connections, so there is nothing to replicate',
    remedy: 'run `modprobe nf_conntrack`, and list it in /etc/modules-load.d',
  };
  return [failed('kernel-unsupported', 'conntrack', trouble)];
}

/** The settings and the size of the conntrack table. It runs no program. */
export async function conntrackChecks(host: Host, config: DaemonConfig | null): Promise<Finding[]> {
  const values = await Promise.all(
    Object.entries(sysctlChecks).map(async ([name, check]) => {
      const value = await sysctl(host, name);
      return value === null ? [] : [check(value, config)];
    }),
  );
  // 0 sets no limit.
  const max = await sysctl(host, `${conntrack}max`);
  const room = max ? await roomChecks(host, max, config) : [];
  return [...values.flat(), ...room, ...bufferChecks(config)];
}

/** Neither value is wrong. */
export async function accountingChecks(host: Host): Promise<Finding[]> {
  const value = await sysctl(host, `${conntrack}acct`);
  if (value === null) return [];
  const effect = value === 1 ? 'they restart at zero after a failover' : 'and none are kept';
  const found = `nf_conntrack_acct is ${value}: counters are not replicated, ${effect}`;
  return [ok('kernel.accounting', found)];
}

async function versionChecks(host: Host): Promise<Finding[]> {
  const release = (await host.read('/proc/sys/kernel/osrelease'))?.trim();
  if (release === undefined) return [];
  if (release.localeCompare(linuxMin, 'en', { numeric: true }) >= 0) {
    return [ok('kernel.version', `Linux ${release}`)];
  }
  const trouble = {
    found: `Linux ${release} is older than ${linuxMin}`,
    meaning: 'raftwalld needs the socket option SO_NETNS_COOKIE and does not start without it',
    remedy: `upgrade to Linux ${linuxMin} or newer`,
  };
  return [failed('kernel-unsupported', 'version', trouble)];
}

/** Of the families that have a virtual address; IPv4 if none is known. */
export async function forwardingChecks(
  host: Host,
  config: DaemonConfig | null,
): Promise<Finding[]> {
  const addresses = config?.cluster.virtualAddresses ?? [];
  const found = new Set(addresses.map((it) => (isIPv6(it) ? 'IPv6' : 'IPv4')));
  const families = found.size === 0 ? (['IPv4'] as const) : [...found];
  const findings = families.map(async (family) => {
    const name = forwardingOf[family];
    const value = await sysctl(host, name);
    if (value === null) return [];
    if (value !== 0) return [ok('kernel.forwarding', `${name} is ${value}`)];
    const trouble = {
      found: `${name} is 0`,
      meaning: `this machine forwards no ${family} packets, even when it has the VIPs`,
      remedy: `run \`sysctl -w ${name}=1\`, and put it into /etc/sysctl.d`,
    };
    return [failed('not-ready', 'forwarding-sysctl', trouble)];
  });
  return (await Promise.all(findings)).flat();
}

async function roomChecks(
  host: Host,
  max: number,
  config: DaemonConfig | null,
): Promise<Finding[]> {
  const wanted = config?.kernel.maxEntries ?? null;
  const buckets = (await sysctl(host, `${conntrack}buckets`)) ?? 0;
  const count = (await sysctl(host, `${conntrack}count`)) ?? 0;
  const limit = Math.min(wanted ?? max, max);
  const troubles: Finding[] = [];
  if (wanted !== null && wanted > max) {
    troubles.push(
      failed('kernel-sizing', 'room', {
        found: `kernel.maxEntries is ${wanted}, nf_conntrack_max ${max}`,
        meaning: `the smaller value applies: this firewall holds at most ${max} flows`,
        remedy: `run \`sysctl -w net.netfilter.nf_conntrack_max=${wanted}\`, or lower kernel.maxEntries`,
      }),
    );
  }
  if (count >= createShare * limit) {
    troubles.push(
      failed('kernel-nearly-full', null, {
        found: `the conntrack table has ${count} entries of at most ${limit}`,
        meaning:
          'above 90 %, a standby adds no flows and is not ready. At the limit, the active firewall refuses new connections',
        remedy: 'raise nf_conntrack_max (and kernel.maxEntries) on all firewalls',
      }),
    );
  }
  if (buckets > 0 && limit / buckets > flowsPerBucketMax) {
    troubles.push(
      failed('kernel-sizing', 'buckets', {
        found: `nf_conntrack_buckets is ${buckets} for up to ${limit} entries`,
        meaning: `when it is full, each look-up walks ${Math.round((2 * limit) / buckets)} tuples, which slows packets and resyncs`,
        remedy: `run \`sysctl -w net.netfilter.nf_conntrack_buckets=${2 ** Math.ceil(Math.log2(limit / 4))}\` on all firewalls`,
      }),
    );
  }
  const found = `${count} entries of at most ${limit}, ${buckets} buckets`;
  return orOk('kernel.room', troubles, found);
}

function bufferChecks(config: DaemonConfig | null): Finding[] {
  if (config === null) return [];
  const bytes = config.kernel.eventBufferBytes;
  if (bytes >= eventsMin * eventBytes) {
    return [ok('kernel.event-buffer', `kernel.eventBufferBytes is ${bytes}`)];
  }
  const trouble = {
    found: `kernel.eventBufferBytes is ${bytes}, enough for about ${Math.floor(bytes / eventBytes)} events`,
    meaning: 'a burst of new flows overruns it, and each overrun costs a resync',
    remedy: 'remove kernel.eventBufferBytes; the default is 64 MiB',
  };
  return [failed('kernel-sizing', 'event-buffer', trouble)];
}

/** Members whose kernel granted a smaller event buffer than they have configured. */
export function grantedBufferChecks({ nodes }: SurveyReport): Finding[] {
  return nodes.flatMap(({ node, facts }) => {
    const configured = Number(facts['eventBuffer configuredBytes'] ?? 0);
    const granted = Number(facts['eventBuffer grantedBytes'] ?? 0);
    return grantedBufferCheck(node, configured, granted);
  });
}

export function grantedBufferCheck(node: string, configured: number, granted: number): Finding[] {
  if (granted >= configured) return [];
  return [
    failed('kernel-sizing', 'event-buffer', {
      found: `${node} has an event buffer of ${granted} bytes, but kernel.eventBufferBytes is ${configured}`,
      meaning:
        'in a user namespace net.core.rmem_max limits the buffer; a burst of new flows overruns it, and they are replicated only by the next resync',
      remedy: `run \`sysctl -w net.core.rmem_max=${configured}\` on the host of ${node}, put it into /etc/sysctl.d, and restart raftwalld`,
    }),
  ];
}

/** Nothing depends on the clock but what people read. */
export async function clockCheck(host: Host): Promise<Finding> {
  const args = ['show', '--property=NTPSynchronized', '--value'];
  const answer = (await host.output('timedatectl', args))?.trim();
  if (answer === 'yes') return ok('kernel.clock', 'the clock is synchronized');
  if (answer !== 'no') {
    const found = 'could not check clock synchronization: timedatectl did not answer';
    return skipped('kernel.clock', found);
  }
  return failed('clock-wrong', null, {
    found: 'the clock is not synchronized',
    meaning:
      'replication does not depend on it, but times in the logs and the failover history may be wrong',
    remedy: 'run `timedatectl set-ntp true`, or install chrony',
  });
}
