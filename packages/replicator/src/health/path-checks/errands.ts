import type { Layout } from './layout.ts';
import type { LinkWatch } from './link-watch.ts';
import type { Doubt, Evidence } from './messages.ts';
import type { Probe } from './network.ts';
import { missMs, silentPeerMs } from './pace.ts';

/** Further doubts of other firewalls get no answer. */
const errandsMax = 8_192;
/** The answer has to arrive before the other firewall ends its round. A later reply counts for the next one. */
const answerMs = missMs / 2;

/** One silence of another firewall. */
interface Errand {
  readonly peer: string;
  readonly id: string;
  readonly link: string;
  /** Those that it has named so far. */
  readonly neighbors: Set<string>;
  round: number;
  askedAtMs: number;
  answeredAtMs: number;
  /** How this firewall takes part in the round. null once it has answered. */
  part: 'probes' | 'listens' | 'waits' | null;
  /** Since the last answer. */
  hasReply: boolean;
}

/** Answers the doubts of the other firewalls, by probing the same neighbors in the same rounds. */
export class Errands {
  /** By firewall and doubt. */
  readonly #all = new Map<string, Errand>();

  get dueAtMs(): number {
    let dueAtMs = Number.POSITIVE_INFINITY;
    for (const { part, askedAtMs } of this.#all.values())
      if (part !== null) dueAtMs = Math.min(dueAtMs, askedAtMs + answerMs);
    return dueAtMs;
  }

  /** @param send returns false if the budget is spent */
  onDoubt(
    peer: string,
    doubt: Doubt,
    { layout, send }: { readonly layout: Layout; readonly send: (probe: Probe) => boolean },
    nowMs: number,
  ): void {
    const { id, round, neighbors } = doubt;
    const key = `${peer} ${id}`;
    const link = layout.counterpartOf(doubt.link);
    const before = this.#all.get(key);
    if (before === undefined && this.#all.size >= errandsMax) return;
    const errand =
      before?.round === round - 1 ? before : newErrand(peer, id, link?.name ?? '', nowMs);
    const address = neighbors[round % neighbors.length]!;
    const source = link && !link.macs.has(address) ? layout.sourceFor(link, address) : undefined;
    errand.neighbors.add(address);
    errand.round = round;
    errand.askedAtMs = nowMs;
    errand.part = 'listens';
    if (source !== undefined) {
      const probe = { link: errand.link, address, source: source.address, mac: null };
      errand.part = send({ ...probe, isForAll: false }) ? 'probes' : 'waits';
    }
    this.#all.set(key, errand);
  }

  onReply(link: string, address: string): void {
    for (const it of this.#all.values())
      it.hasReply ||= it.link === link && it.neighbors.has(address);
  }

  /** @returns the answers that are due, by firewall */
  advance(links: ReadonlyMap<string, LinkWatch>, nowMs: number): Map<string, Evidence[]> {
    const answers = new Map<string, Evidence[]>();
    for (const [key, errand] of this.#all) {
      if (nowMs - errand.askedAtMs >= silentPeerMs) this.#all.delete(key);
      if (errand.part === null || nowMs < errand.askedAtMs + answerMs) continue;
      const evidence = evidenceOf(errand, links.get(errand.link), nowMs);
      if (evidence) answers.set(errand.peer, [...(answers.get(errand.peer) ?? []), evidence]);
      errand.part = null;
      errand.hasReply = false;
      errand.answeredAtMs = nowMs;
    }
    return answers;
  }
}

function newErrand(peer: string, id: string, link: string, nowMs: number): Errand {
  const times = { askedAtMs: nowMs, answeredAtMs: nowMs };
  return { peer, id, link, neighbors: new Set(), round: 0, ...times, part: null, hasReply: false };
}

function evidenceOf(errand: Errand, watch: LinkWatch | undefined, nowMs: number): Evidence | null {
  const { id, round, hasReply, part, neighbors } = errand;
  if (part === 'waits' && !hasReply) return null;
  const named = [...neighbors];
  const isOwn = named.some((it) => watch?.link.macs.has(it));
  if (part === 'listens' && !isOwn && watch?.link.isUp && Number.isFinite(watch.overheardAtMs)) {
    const isJustNow = watch.overheardAtMs >= errand.answeredAtMs;
    const overheardAgoMs = isJustNow ? 0 : Math.ceil(nowMs - watch.overheardAtMs);
    return { id, round, hasReply: false, overheardAgoMs };
  }
  const own = [...(watch?.watches.values() ?? [])].find((it) => named.some((at) => it.has(at)));
  return { id, round, hasReply, ...(own && { noise: own.silence.noiseAt(nowMs) }) };
}
