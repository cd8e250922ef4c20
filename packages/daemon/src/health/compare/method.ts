/**
 * The ways in which profiles are made. Only profiles of the same method are comparable. Release 0.6.0 knows only `printed`.
 * Add one whenever equal rules get other digests.
 */
export const Method = {
  /** The lines as nft prints them. */
  printed: 2,
  /** The lines in the canonical form, which is the same for all versions of nft. */
  canonical: 3,
} as const;

export const newestMethod: number = Method.canonical;

/** The newest method that this member and all these know. */
export function commonMethod(peers: Iterable<{ readonly methodMax: number }>): number {
  const known = Array.from(peers, (it) => it.methodMax);
  return Math.max(Method.printed, Math.min(newestMethod, ...known));
}
