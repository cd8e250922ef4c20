import { isDeepStrictEqual } from 'node:util';
import {
  ConfigError,
  type DaemonConfig,
  formatFault,
  parseConfig,
  type VrrpInstanceOption,
} from '@raftwall/daemon/config';
import { type SharedSections, sharedSections } from '@raftwall/daemon/setup';
import { stringify } from 'yaml';
import { CommandError } from '../errors.ts';
import { type Machine, vrrpPath } from './machine.ts';
import { trackName } from './vrrp-settings.ts';

/** The keys of raftwall.yaml that differ between members. */
export interface OwnSettings {
  readonly id: string;
  readonly address: string;
  readonly backupAddresses?: readonly string[];
  readonly apiListen: string;
  readonly isWitness: boolean;
  readonly blockedPorts?: readonly number[];
  /** Empty on the first node. */
  readonly voters: readonly { readonly id: string; readonly address: string }[];
}

type Section = Readonly<Record<string, unknown>>;

const minimalConfig = `cluster: { name: a, members: [{ id: a, address: 127.0.0.1 }] }
node: { id: a }
peers: { insecure: true }`;

/** The sync group or instance of this firewall that moves a traffic group. */
export type Follow = (group: string, vips: readonly string[]) => VrrpInstanceOption;

/** @throws {CommandError} If the result is not a valid configuration. */
export function configOf(
  { cluster, vrrp, ...more }: SharedSections,
  own: OwnSettings,
  machine: Machine,
  follow: Follow,
): { readonly text: string; readonly config: DaemonConfig } {
  const { id, address, backupAddresses = [], voters, isWitness } = own;
  const defaults = sharedSections(parseConfig(minimalConfig).config);
  const members = [
    ...voters,
    { id, address, ...(backupAddresses.length > 0 && { backupAddresses }) },
  ];
  // Members compare their traffic groups in the handshake, witnesses too.
  const hasVrrp = vrrp !== undefined && (!isWitness || 'groups' in vrrp);
  const vips = ((cluster['virtualAddresses'] ?? []) as string[]).map((it) => it.split(/[%/]/)[0]!);
  const document = {
    cluster: { name: cluster['name'], members, ...without(cluster, defaults.cluster) },
    node: {
      ...{ id, dataDir: machine.dataDir },
      ...(voters.length > 0 ? { join: true } : {}),
      ...(isWitness ? { witness: true } : {}),
      ...(own.blockedPorts?.length ? { blockConntrackdPorts: own.blockedPorts } : {}),
    },
    peers: { tls: machine.pki },
    api: {
      ...{ socket: machine.socket, listen: own.apiListen, tokensFile: machine.apiTokensFile },
      tls: { cert: machine.pki.cert, key: machine.pki.key },
    },
    ...(hasVrrp ? { vrrp: localVrrp(vrrp, vips, machine, follow) } : {}),
    ...(isWitness ? {} : without(more, { ...defaults })),
  };
  const heading = '# You may edit this file. Check it with: raftwalld --check\n';
  const text = heading + stringify(document, { aliasDuplicateObjects: false, lineWidth: 0 });
  try {
    return { text, config: parseConfig(text).config };
  } catch (cause) {
    if (!(cause instanceof ConfigError)) throw cause;
    const faults = cause.faults.map((fault) => formatFault({ ...fault, line: null }));
    const next = 'Check the options of the command, and the files that it reads.';
    throw new CommandError(`raftwall.yaml would have errors:\n${faults.join('\n')}`, next, {
      cause,
    });
  }
}

/** The cluster's section with this firewall's names and paths. */
function localVrrp(
  vrrp: Section,
  vips: readonly string[],
  machine: Machine,
  follow: Follow,
): Section {
  const local = (group: string, addresses: unknown): Section => {
    const { kind, name } = follow(group, addresses as string[]);
    const instance = kind === 'GROUP' ? { group: name } : { instance: name };
    return { instance, trackFile: vrrpPath(machine, trackName(group)) };
  };
  const groups = (vrrp['groups'] as readonly Section[] | undefined)?.map((it) => ({
    ...it,
    ...local(String(it['name']), it['virtualAddresses']),
  }));
  const fifo = vrrpPath(machine, 'fifo');
  return { ...vrrp, fifo, ...(groups === undefined ? local('default', vips) : { groups }) };
}

/** Leaves out the keys that have their default, so that the file stays short. */
function without(values: Section, defaults: Section): Section {
  const isSection = (it: unknown): it is Section => it instanceof Object && !Array.isArray(it);
  const entries = Object.entries(values).flatMap(([key, value]) => {
    const usual = defaults[key];
    if (!isSection(value) || !isSection(usual)) {
      return isDeepStrictEqual(value, usual) ? [] : [[key, value]];
    }
    const rest = without(value, usual);
    return Object.keys(rest).length === 0 ? [] : [[key, rest]];
  });
  return Object.fromEntries(entries);
}
