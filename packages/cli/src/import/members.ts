import { canonicalIp, isGroupAddress, isLinkLocal, isWildcard } from '@raftwall/daemon/config';
import { addressOf } from './address.ts';
import type { TakeNote } from './note.ts';
import type { Statement } from './parser.ts';

/** The firewalls that a file names. */
export interface Members {
  /** In the same order for every file of the cluster. A link-local host has its zone. */
  readonly list: readonly {
    readonly id: string;
    readonly host: string;
    readonly backups: readonly string[];
  }[];
  /** The firewall that the file is from; null if it does not name its own address. */
  readonly ownId: string | null;
}

interface Link {
  readonly isDefault: boolean;
  readonly own: string | null;
  readonly peer: string | null;
}

const byAddress = new Intl.Collator('en', { numeric: true }).compare;

/**
 * The first link is the default one, or else the one with the lowest address. The others become spares.
 * @param sync The statements of all Sync sections.
 */
export function membersOf(sync: readonly Statement[], note: TakeNote): Members {
  const links = sync
    .filter(({ keyword }) => /^(Multicast|UDP|TCP)$/.test(keyword))
    .map((it) => linkOf(it, note));
  const sorted = links.toSorted((a, b) => byAddress(a.own ?? 'z', b.own ?? 'z'));
  const own = (links.findLast(({ isDefault }) => isDefault) ?? sorted[0])?.own ?? null;
  // Several links from one address lead to several firewalls.
  const peers = links.flatMap((link) => (link.own === own ? (link.peer ?? []) : []));
  const hosts = [...new Set([...(own === null ? [] : [own]), ...peers])].sort(byAddress);
  // Numbers by position would collide between files that each know only some of the addresses.
  const isComplete = own !== null && peers.length > 0;
  const spares = sorted.filter((link) => link.own !== own);
  // With several peers it is not known whose address a spare has. Each member sends its own to the others.
  const backupsOf = (host: string): string[] =>
    spares.flatMap((it) => (host === own ? it.own : peers.length === 1 ? it.peer : null) ?? []);
  const list = hosts.map((host, index) => ({
    id: isComplete ? `fw${index + 1}` : `fw-${host.replace(/%.*/, '').replace(/\W+/g, '-')}`,
    host,
    backups: [...new Set(backupsOf(host))].filter((it) => !hosts.includes(it)),
  }));
  return { list, ownId: list.find(({ host }) => host === own)?.id ?? null };
}

/** Of repeated statements the last one counts, and it decides between IPv4 and IPv6. */
function linkOf({ keyword, words, body }: Statement, note: TakeNote): Link {
  const last = (pattern: RegExp): Statement | undefined =>
    body?.findLast((it) => pattern.test(it.keyword));
  const family = last(/^IPv/)?.keyword.slice(0, 4);
  const device = last(/^Interface$/)?.words[0] ?? 'FILL-IN';
  const hostOf = (suffix: string): string | null => {
    const it = last(new RegExp(`^${family}_${suffix}$`));
    const host = it === undefined ? null : canonicalIp(addressOf(it, note) ?? '');
    if (host === null || isWildcard(host) || isGroupAddress(host)) return null;
    return isLinkLocal(host) ? `${host}%${device}` : host;
  };
  return {
    isDefault: words.length > 0,
    own: hostOf(keyword === 'Multicast' ? 'interface' : 'address'),
    peer: hostOf('Destination_Address'),
  };
}
