import { plainText } from '@raftwall/replicator';
import { IGNORED_TEXTS_MAX } from '../../config/comparison-options.ts';
import { canonicalIp } from '../../config/ip.ts';
import type { ControlAccess } from '../../rules/control-access.ts';
import { Method, newestMethod } from './method.ts';

export type Texts = Readonly<Record<string, string>>;

/** The interfaces of a firewall. */
export interface Links {
  /** By interface: the prefixes of its addresses, with spaces between them. */
  readonly networks: Texts;
  /** The bridges whose ports are all veth devices, each with its addresses as `ADDRESS/BITS`. */
  readonly bridges: Texts;
  readonly withVips: readonly string[];
  /** The names and wildcards in the rules that forwarded packets can reach. */
  readonly named: readonly string[];
}

/** The rules that can affect forwarded packets, while some interfaces count as absent. */
export interface ForwardedView {
  /** By table: the digest of its `ForwardedRules`. */
  readonly effects: Texts;
  /** By table: the digest of the listing of these rules. */
  readonly tables: Texts;
  /** The sets that they use. */
  readonly sets: readonly string[];
}

export interface Forwarded {
  readonly links: Links;
  readonly control: ControlAccess;
  /** By a digest of the absent interfaces, which can differ for each other firewall. */
  readonly views: Readonly<Record<string, ForwardedView>>;
}

/** The interfaces of a firewall, under its own names. */
export interface OwnInterfaces {
  /** By interface: its networks and its VIPs, with spaces between them. */
  readonly places: Texts;
  /** Those in its rules, each with a final `*`. */
  readonly wildcards: readonly string[];
}

export const VIEWS_MAX = 8;
export const WILDCARDS_MAX = 64;

/** What a member offers for comparison. null stands for a part that is not known, or that a witness lacks. */
export interface Profile {
  /** Its `comparison.ignore`. */
  readonly ignore: readonly string[];
  /** The digest of the intended differences that were removed. */
  readonly basis: string;
  /** The `Method` that it was made with, and the newest that the member knows. */
  readonly method: number;
  readonly methodMax: number;
  /** `config KEY`, `sysctl NAME`, `helpers` and `modules NAT helpers`. Each is compared between the members that have it. */
  readonly values: Texts;
  /** The digests of the listings, by name. */
  readonly tables: Texts | null;
  readonly sets: Texts;
  readonly forwarded: Forwarded | null;
  /** All other parts have the interface names of the `Naming` with this digest. Absent while its interfaces are not known. */
  readonly naming?: OwnInterfaces & { readonly digest: string };
  /** Its rules have just changed, and a newer profile will follow. */
  readonly isChanging: boolean;
  /** Its rules, or a set that forwarded packets use, have no listing yet. */
  readonly isListing: boolean;
  readonly blocklists: readonly string[];
  /** Of keepalived.conf. */
  readonly vips: readonly string[] | null;
  /** See `vipInterfaces`. */
  readonly interfaces: Texts;
  /** `ipv4` and `ipv6`, if this firewall is a router for them. A bridge or a proxy is none. */
  readonly routes: readonly string[];
  /** The control protocols that it uses. They are read only while the firewalls treat one differently. */
  readonly protocols: readonly string[];
  /** The host fact with its source NAT rules. */
  readonly nat: Texts;
  /** The multipath routes with a NAT address for each next hop, and the sysctls of their hash. */
  readonly multipath?: Texts;
  /** Why something could not be listed. */
  readonly gaps: readonly string[];
}

/** By member. The first one is the active node, if that is known. */
export type Profiles = ReadonlyMap<string, Profile>;

export const emptyProfile: Profile = {
  ignore: [],
  basis: '',
  method: newestMethod,
  methodMax: newestMethod,
  values: {},
  tables: null,
  sets: {},
  forwarded: null,
  isChanging: false,
  isListing: false,
  blocklists: [],
  vips: null,
  interfaces: {},
  routes: [],
  protocols: [],
  nat: {},
  gaps: [],
};

/** Of each list in a profile. */
const itemsMax = 2_048;

function decodeAccess(control: ControlAccess): ControlAccess {
  const entries = Object.entries(control).map(([key, access]) => {
    const numbers = Object.entries(access).filter(([, it]) => Number.isInteger(it));
    return [key, Object.fromEntries(numbers.slice(0, itemsMax))];
  });
  return Object.fromEntries(entries.slice(0, itemsMax));
}

/** Reads the answer of another member. Values are kept whole, and become plain text where they are shown. @returns null if it is no profile */
export function decodeProfile(
  text: string,
): { readonly profile: Profile; readonly digest: string; readonly wallClockMs: number } | null {
  const list = (all: readonly string[]): string[] => all.slice(0, itemsMax).map(plainText);
  const texts = (all: Texts): Texts =>
    Object.fromEntries(
      Object.entries(all)
        .slice(0, itemsMax)
        .map(([name, value]) => [plainText(name), String(value)]),
    );
  const forwarded = ({ links, views, control }: Forwarded): Forwarded => ({
    control: decodeAccess(control),
    links: {
      networks: texts(links.networks),
      bridges: texts(links.bridges),
      withVips: list(links.withVips),
      named: list(links.named),
    },
    views: Object.fromEntries(
      Object.entries(views)
        .slice(0, VIEWS_MAX)
        .map(([key, it]) => [
          key,
          { effects: texts(it.effects), tables: texts(it.tables), sets: list(it.sets) },
        ]),
    ),
  });
  try {
    const { profile: it, digest, wallClockMs } = JSON.parse(text);
    const profile = {
      ignore: list(it.ignore).slice(0, IGNORED_TEXTS_MAX),
      basis: plainText(it.basis),
      method: Number(it.method) || Method.printed,
      methodMax: Number(it.methodMax) || Method.printed,
      values: texts(it.values),
      tables: it.tables === null ? null : texts(it.tables),
      sets: texts(it.sets),
      forwarded: it.forwarded ? forwarded(it.forwarded) : null,
      ...(it.naming && {
        naming: {
          places: texts(it.naming.places),
          wildcards: list(it.naming.wildcards).slice(0, WILDCARDS_MAX),
          digest: plainText(it.naming.digest),
        },
      }),
      isChanging: it.isChanging === true,
      isListing: it.isListing === true,
      blocklists: list(it.blocklists),
      vips: it.vips === null ? null : list(it.vips).flatMap((vip) => canonicalIp(vip) ?? []),
      interfaces: texts(it.interfaces),
      routes: list(it.routes),
      protocols: list(it.protocols),
      nat: texts(it.nat),
      ...(it.multipath && { multipath: texts(it.multipath) }),
      gaps: list(it.gaps),
    };
    return Number.isFinite(wallClockMs)
      ? { profile, digest: plainText(digest), wallClockMs }
      : null;
  } catch {
    return null;
  }
}
