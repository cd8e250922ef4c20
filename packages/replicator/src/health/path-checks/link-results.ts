import type { PathFacts } from '../../cluster/role/state.ts';
import type { Compared } from './findings.ts';
import type { Layout } from './layout.ts';
import type { LinkWatch } from './link-watch.ts';
import { type Gap, partName, stateOfGap, type Takeovers } from './takeovers.ts';

/** Whether neighbors reply on an interface. The numbers are in the messages. */
export const Hearing = { nothing: 0, replies: 2 } as const;

/** The result of one interface's probes, in the light of this firewall's takeovers. null if it works. */
export function linkFinding(
  watch: LinkWatch,
  layout: Layout,
  takeovers: Pick<Takeovers, 'ownOrigin'>,
): Compared | null {
  const finding = watch.finding(layout);
  const { name, isTunnel, isUp } = watch.link;
  const isGap = finding?.state === 'fails' ? isTunnel : watch.watches.size === 0;
  if (finding === null || !isGap) return finding;
  const state = stateOfGap(takeovers.ownOrigin(partName.replies(name)), 'program', true);
  if (isUp ? state === 'works' : isLinkProven(name, takeovers)) return null;
  if (state === 'fails' || finding.state === 'untested') return finding;
  const message = `${name} of ${layout.node} is untested: the far end of the tunnel replies only to another firewall`;
  return { ...finding, state: 'untested', message };
}

/** The interface was missing or down before the last takeover too, and traffic then flowed there. */
export function isLinkProven(name: string, takeovers: Pick<Takeovers, 'ownOrigin'>): boolean {
  return takeovers.ownOrigin(partName.link(name)) === 'proven';
}

/** The interfaces without a reply that traffic could prove. */
export function linkGaps(watches: Iterable<LinkWatch>): Gap[] {
  return [...watches]
    .filter((it) => !it.isHeard)
    .map(({ link }) => ({
      names: [partName.replies(link.name)],
      link: link.name,
      network: null,
      isPresent: !link.isTunnel,
    }));
}

/** It probes nothing while it is alone. A firewall that returns must not depose it before the first replies are there. */
export function hearingAsActive(watch: LinkWatch | undefined): number {
  const isHeard = watch?.some((it) => it.isReplying || (it.isNew && watch.isWanted(it)));
  return isHeard ? Hearing.replies : Hearing.nothing;
}

/**
 * Whether a second MASTER reaches fewer neighbors than the active node. VRRP runs only on interfaces with an address, so only those can
 * explain why it has become MASTER too.
 *
 * @param links each with the active node's `Hearing` there
 * @param sinceMs earlier replies do not count
 */
export function versusActive(
  links: readonly (readonly [LinkWatch, number])[],
  sinceMs: number,
): PathFacts['versusActive'] {
  let [lead, isAwaited] = [0, false];
  for (const [link, theirs] of links) {
    const watches = [...link.watches.values()].filter((it) => link.isWanted(it));
    const isHeard = link.some((it) => it.isReplying && it.repliedAtMs >= sinceMs);
    // On a trunk, the first VLANs stand for those that wait for their turn.
    const isProbed = watches.some((it) => it.isAwaited || it.silence.misses > 0);
    if (!isHeard && !isProbed) continue;
    lead += theirs - (isHeard ? Hearing.replies : Hearing.nothing);
    isAwaited ||= watches.some((it) => it.isAwaited && it.silence.misses === 0);
  }
  if (lead <= 0) return 'no-worse';
  return isAwaited ? 'unknown' : 'worse';
}
