import { networkInterfaces } from 'node:os';
import type { HostFacts } from '@raftwall/replicator';
import type { DaemonConfig } from '../../config/options.ts';
import { replicationOptions } from '../../part-options.ts';
import type { RulesetWatch } from '../../rules/ruleset-watch.ts';
import { sourceNatFacts } from '../../rules/source-nat-facts.ts';
import { inSlices } from '../../runtime/pacing.ts';
import { loadedHelpers } from '../compare/helper-modules.ts';
import type { Profile } from '../compare/profile.ts';
import { SysctlReader } from '../compare/sysctl-reader.ts';

type Facts = Readonly<Record<string, string>>;

interface FactSources {
  readonly thread: { readonly eventBufferBytes: number };
  readonly ruleset: Pick<RulesetWatch, 'refresh' | 'texts'>;
}

/**
 * How this firewall is set up, as far as all members should be alike (rule K15). It needs no more than CAP_NET_ADMIN; what cannot be
 * read is left out, and the others have it.
 *
 * @param profile this firewall's, as the members compare it; null while raftwalld starts
 */
export async function readFirewallFacts(
  config: DaemonConfig,
  profile: Profile | null,
  { thread, ruleset }: FactSources,
): Promise<HostFacts> {
  await ruleset.refresh();
  const texts = ruleset.texts ?? { nft: '', saved: {} };
  const digests = Object.entries({ ...profile?.tables, ...profile?.sets });
  return {
    wallClockMs: Date.now(),
    facts: {
      ...configFacts(config),
      ...readSysctls(),
      helpers: loadedHelpers(),
      ...Object.fromEntries(digests.map(([name, digest]) => [`ruleset ${name}`, digest])),
      ...(await inSlices(sourceNatFacts(texts, networkInterfaces()))),
      'eventBuffer configuredBytes': String(config.kernel.eventBufferBytes),
      'eventBuffer grantedBytes': String(thread.eventBufferBytes),
    },
  };
}

/** A witness has no kernel to speak of (rule V10). */
export async function readWitnessFacts({ cluster }: DaemonConfig): Promise<HostFacts> {
  const facts = asFacts({ 'cluster.timing': cluster.timing.name });
  return { wallClockMs: Date.now(), facts };
}

/** What every member has to have equal in its configuration. */
function configFacts(config: DaemonConfig): Facts {
  const { cluster, capture, kernel, vrrp } = config;
  const { filter } = capture;
  return asFacts({
    'cluster.timing': cluster.timing.name,
    // In their order: keepalived's router ids count up with it.
    'cluster.virtualAddresses': cluster.virtualAddresses,
    'capture.admit': capture.admit,
    'capture.foreignDeletes': capture.foreignDeletes,
    'capture.destroyHoldMs': capture.destroyHoldMs,
    ...Object.fromEntries(
      Object.entries(filter).map(([name, values]) => [`capture.filter.${name}`, values]),
    ),
    replication: replicationOptions(config),
    'kernel.apply': kernel.apply,
    'kernel.maxEntries': kernel.maxEntries,
    'kernel.tcpWindowTracking': kernel.tcpWindowTracking,
    'vrrp.mode': vrrp?.mode ?? null,
    'vrrp.groups': vrrp?.groups.map(({ name, select }) => ({ name, select })) ?? null,
  });
}

function asFacts(values: Readonly<Record<string, unknown>>): Facts {
  return Object.fromEntries(
    Object.entries(values).map(([key, value]) => [`config ${key}`, JSON.stringify(value)]),
  );
}

function readSysctls(): Facts {
  const reader = new SysctlReader();
  try {
    return Object.fromEntries(reader.read(true));
  } finally {
    reader.close();
  }
}
