/** What all runs of one kind have in common. The seed draws the rest. */
export interface SiteKind {
  /** Every flow's mode is `sync`. */
  readonly isSync?: boolean;
  /** Routers send the packets to any firewall. Otherwise the clients use VIPs. */
  readonly isRouted?: boolean;
  /** Routed clients close at once and reuse their ports within milliseconds. */
  readonly isHasty?: boolean;
  readonly isSteered?: boolean;
  /** The site is a pair, has fast adverts, or both. Its members have spare links. */
  readonly isPairOrFast?: boolean;
  readonly reusesTuples?: boolean;
  /** UDP tuples are reused too, and half of the sites have lossy modes. */
  readonly isMixed?: boolean;
  /** Faults outlast the UDP timeouts and the age limits of pending records. */
  readonly hasLongFaults?: boolean;
  /** An operator deletes connections on the MASTER. Half of the sites are pairs, whose MASTER may be alone. */
  readonly hasDeletes?: boolean;
  /** All machines lose power. */
  readonly hasBlackout?: boolean;
  /** The daemons judge their health, and the run checks what they report. */
  readonly isWatched?: boolean;
  /** Ports, neighbors and routes fail, and the daemons check them. */
  readonly hasPaths?: boolean;
  /** The daemons check and judge a planned move, whose target may be broken. */
  readonly isGuarded?: boolean;
}

type Variants = Readonly<Record<string, SiteKind>>;

const commonVariants: Variants = {
  'long-faults': { hasLongFaults: true },
  blackout: { hasBlackout: true },
};
const vipVariants: Variants = {
  ...commonVariants,
  pair: { isPairOrFast: true },
  reuse: { reusesTuples: true },
  'pair-reuse': { isPairOrFast: true, reusesTuples: true },
  mixed: { reusesTuples: true, isMixed: true },
};
const routedVariants: Variants = {
  ...commonVariants,
  steered: { isSteered: true },
  'steered-blackout': { isSteered: true, hasBlackout: true },
};

function family(name: string, base: SiteKind, variants: Variants): Variants {
  const kinds = { [name]: base };
  for (const [suffix, variant] of Object.entries(variants))
    kinds[`${name}-${suffix}`] = { ...base, ...variant };
  return kinds;
}

/** By name, such as `async` or `routed-blackout`. */
export const siteKinds: Variants = {
  ...family('async', {}, vipVariants),
  ...family('sync', { isSync: true }, vipVariants),
  ...family('routed', { isRouted: true }, routedVariants),
  ...family('hasty', { isRouted: true, isHasty: true }, routedVariants),
  ended: { hasDeletes: true },
  verdict: { isWatched: true },
  paths: { hasPaths: true },
  moves: { isGuarded: true },
};
