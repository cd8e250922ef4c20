/**
 * A firewall whose neighbor stops replying cannot tell by itself whether its own port or the neighbor has failed. So it sends the other firewalls
 * a `ProbeRequest` with each of its probes. This file is their side: it probes the same neighbor, and answers with `Evidence`.
 *
 * The requester counts its probes in rounds. For each round, this firewall takes one of three parts:
 *
 *   probes   It has sent a probe of its own.
 *   listens  It has no address from which it may probe there. It answers whether it has overheard the requester's probes.
 *   waits    Its budget of probes is spent. It answers only if the neighbor has replied anyway.
 *
 * The part is null from the answer until the next round.
 *
 * Invariants:
 * - A round gets one answer at most, and a reply of the neighbor counts for one answer.
 * - A round that does not follow the previous one starts afresh. So a reply from before a gap in the requests is no evidence.
 * - A firewall whose budget is spent never reports that the neighbor is silent.
 *
 * Example: the gateway stops replying to fw1, which sends round 1 to fw2. fw2 probes the gateway, gets a reply, and answers `hasReply`.
 * After some rounds like that, fw1 concludes that its own port has failed. If fw2 gets no reply either, the gateway is down, and nothing moves.
 */
import type { Layout } from './layout.ts';
import type { LinkWatch } from './link-watch.ts';
import type { Evidence, ProbeRequest } from './messages.ts';
import type { Probe } from './network.ts';
import { missMs, silentPeerMs } from './pace.ts';

/** Further requests get no answer. */
const requestsMax = 8_192;
/** The answer has to arrive before the other firewall ends its round. A later reply counts for the next one. */
const answerMs = missMs / 2;

/** The rounds of one `ProbeRequest`. */
interface RequestedProbe {
  readonly peer: string;
  readonly id: string;
  readonly link: string;
  /** The neighbors that the requester has named so far. */
  readonly neighbors: Set<string>;
  round: number;
  askedAtMs: number;
  answeredAtMs: number;
  /** How this firewall takes part in the round. null once it has answered. */
  part: 'probes' | 'listens' | 'waits' | null;
  /** One of the neighbors has replied since the last answer. */
  hasReply: boolean;
}

export class RequestedProbes {
  /** By firewall and request id. */
  readonly #all = new Map<string, RequestedProbe>();

  get dueAtMs(): number {
    let dueAtMs = Number.POSITIVE_INFINITY;
    for (const { part, askedAtMs } of this.#all.values())
      if (part !== null) dueAtMs = Math.min(dueAtMs, askedAtMs + answerMs);
    return dueAtMs;
  }

  /** @param send returns false if the budget is spent */
  onRequest(
    peer: string,
    request: ProbeRequest,
    { layout, send }: { readonly layout: Layout; readonly send: (probe: Probe) => boolean },
    nowMs: number,
  ): void {
    const { id, round, neighbors } = request;
    const key = `${peer} ${id}`;
    const link = layout.counterpartOf(request.link);
    const before = this.#all.get(key);
    if (before === undefined && this.#all.size >= requestsMax) return;
    const task =
      before?.round === round - 1 ? before : newRequestedProbe(peer, id, link?.name ?? '', nowMs);
    const address = neighbors[round % neighbors.length]!;
    const source = link && !link.macs.has(address) ? layout.sourceFor(link, address) : undefined;
    task.neighbors.add(address);
    task.round = round;
    task.askedAtMs = nowMs;
    task.part = 'listens';
    if (source !== undefined) {
      const probe = { link: task.link, address, source: source.address, mac: null };
      task.part = send({ ...probe, isForAll: false }) ? 'probes' : 'waits';
    }
    this.#all.set(key, task);
  }

  onReply(link: string, address: string): void {
    for (const it of this.#all.values())
      it.hasReply ||= it.link === link && it.neighbors.has(address);
  }

  /** @returns the answers that are due, by firewall */
  advance(links: ReadonlyMap<string, LinkWatch>, nowMs: number): Map<string, Evidence[]> {
    const answers = new Map<string, Evidence[]>();
    for (const [key, task] of this.#all) {
      if (nowMs - task.askedAtMs >= silentPeerMs) this.#all.delete(key);
      if (task.part === null || nowMs < task.askedAtMs + answerMs) continue;
      const evidence = evidenceOf(task, links.get(task.link), nowMs);
      if (evidence) answers.set(task.peer, [...(answers.get(task.peer) ?? []), evidence]);
      task.part = null;
      task.hasReply = false;
      task.answeredAtMs = nowMs;
    }
    return answers;
  }
}

function newRequestedProbe(peer: string, id: string, link: string, nowMs: number): RequestedProbe {
  const times = { askedAtMs: nowMs, answeredAtMs: nowMs };
  return { peer, id, link, neighbors: new Set(), round: 0, ...times, part: null, hasReply: false };
}

function evidenceOf(
  task: RequestedProbe,
  watch: LinkWatch | undefined,
  nowMs: number,
): Evidence | null {
  const { id, round, hasReply, part, neighbors } = task;
  if (part === 'waits' && !hasReply) return null;
  const named = [...neighbors];
  const isOwn = named.some((it) => watch?.link.macs.has(it));
  if (part === 'listens' && !isOwn && watch?.link.isUp && Number.isFinite(watch.overheardAtMs)) {
    const isJustNow = watch.overheardAtMs >= task.answeredAtMs;
    const overheardAgoMs = isJustNow ? 0 : Math.ceil(nowMs - watch.overheardAtMs);
    return { id, round, hasReply: false, overheardAgoMs };
  }
  const own = [...(watch?.watches.values() ?? [])].find((it) => named.some((at) => it.has(at)));
  return { id, round, hasReply, ...(own && { noise: own.silence.noiseAt(nowMs) }) };
}
