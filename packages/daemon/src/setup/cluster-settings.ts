import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { fastFailover } from '@raftwall/keepalived';
import type { DaemonConfig } from '../config/options.ts';
import { noSettings, overlaid } from '../config/settings.ts';
import { readSettingsCopy } from '../config/settings-copy.ts';
import { writtenConfig } from '../config/written-config.ts';

/** One firewall in one traffic group. The priorities are those with passing checks, and are not capped at 254. */
export interface FirewallRank {
  readonly id: string;
  /** The priority without raftwall. */
  readonly before: number;
  /** The priority with raftwall, while the firewall is ready. */
  readonly ready: number;
  /** How far each instance of a sync group is above the lowest, in the order of their VIPs. */
  readonly distances?: readonly number[];
  /** It had `priority 255`. */
  readonly isOwner: boolean;
  /** It did not have `nopreempt`. */
  readonly preempts: boolean;
  /** The cost of a failure, for each weighted check of the operator but the track files. */
  readonly checkWeights: readonly number[];
  readonly fileWeights: readonly number[];
}

/** The VRRP priorities of one traffic group. */
export interface PriorityBand {
  /** Without `ranks`: every firewall's `priority` line has at most this, and less than `weight` below it. */
  readonly priority: number;
  /** Of the track file, and of the script that checks its age. */
  readonly weight: number;
  /** This firewall and those that joined before it. Missing for generated files. */
  readonly ranks?: readonly FirewallRank[];
}

type Section = Readonly<Record<string, unknown>>;

/** The keys of raftwall.yaml that are equal on all members, apart from the paths in `vrrp`. */
export interface SharedSections {
  readonly cluster: Section;
  readonly vrrp?: Section;
  readonly capture?: Section;
  readonly replication?: Section;
  readonly kernel?: Section;
}

/** What `init` decides and each `join` repeats. Every member stores it, so that it can admit the next one. */
export interface ClusterSettings {
  readonly sections: SharedSections;
  /** In the order of the traffic groups. */
  readonly bands: readonly PriorityBand[];
  /** `init` generated keepalived.conf, so `join` can generate the same. */
  readonly isKeepalivedGenerated: boolean;
  /** Of the first firewall's conntrackd.conf. */
  readonly conntrackdPorts?: readonly number[];
}

export function settingsFile(dataDir: string): string {
  return join(dataDir, 'setup.json');
}

export function sharedSections(config: DaemonConfig): SharedSections {
  const { node, peers, api, log, cluster, capture, ...rest } = writtenConfig(config) as Section;
  const { members, pathChecks = 'move', ...shared } = cluster as Section;
  const { gatherMs, ...sharedCapture } = capture as Section;
  // Release 0.6.0 leaves the default out, and the sections of both releases are compared.
  return {
    cluster: { ...shared, ...(pathChecks !== 'move' && { pathChecks }) },
    capture: sharedCapture,
    ...rest,
  };
}

/** A firewall's running configuration is newer than the stored sections. A witness has only those, and the cluster settings. */
export async function readSettings(config: DaemonConfig): Promise<ClusterSettings> {
  const found = await readStored(settingsFile(config.node.dataDir));
  const sections = sharedSections(config);
  const stored = { sections, bands: [], isKeepalivedGenerated: false, ...found };
  if (!config.node.witness) return { ...stored, sections };
  const settings = await readSettingsCopy(config).catch(() => noSettings);
  return { ...stored, sections: overlaid(stored.sections, settings.sections) as SharedSections };
}

/** A cluster that was set up by hand has no such file. */
async function readStored(file: string): Promise<Partial<ClusterSettings>> {
  const text = await readFile(file, 'utf8').catch(() => '{}');
  try {
    return JSON.parse(text);
  } catch {
    throw new Error(
      `${file} is damaged on the member that created the token. Copy it from another member.`,
    );
  }
}

/**
 * `settings` with the ranks of today's members. Each knows its own best.
 * @param members The settings of each member; null if it did not answer.
 * @param readyOf A member's priority in the group with this index, as it is now. An operator may have edited it.
 */
export function withRanksOf(
  settings: ClusterSettings,
  members: ReadonlyMap<string, ClusterSettings | null>,
  readyOf: (id: string, group: number) => number | undefined,
): ClusterSettings {
  const bands = settings.bands.map((band, i) => {
    if (band.ranks === undefined) return band;
    const ranks = new Map(band.ranks.map((it) => [it.id, it]));
    for (const [id, theirs] of members) {
      const own = theirs?.bands[i]?.ranks?.find((it) => it.id === id);
      if (own !== undefined) ranks.set(id, own);
    }
    const present = [...ranks.values()].filter(({ id }) => members.has(id));
    return { ...band, ranks: present.map((it) => movedTo(it, readyOf(it.id, i))) };
  });
  return { ...settings, bands };
}

/** @param ready As keepalived caps it. */
function movedTo(rank: FirewallRank, ready: number | undefined): FirewallRank {
  if (ready === undefined || ready === Math.min(254, rank.ready)) return rank;
  return { ...rank, ready, before: rank.before + ready - rank.ready };
}

/** `vrrp.priority` is not shared. With `fastFailover`, a new firewall gets one that no member has. @param taken While ready. */
export function withFreePriority(
  settings: ClusterSettings,
  taken: readonly (number | undefined)[],
): ClusterSettings {
  if (settings.sections.vrrp === undefined) return settings;
  const { priority, ...vrrp } = settings.sections.vrrp;
  const free = fastFailover.priorities.find((it) => !taken.includes(it + 2 * fastFailover.weight));
  const own = vrrp['fastFailover'] ? { priority: free } : {};
  return { ...settings, sections: { ...settings.sections, vrrp: { ...vrrp, ...own } } };
}
