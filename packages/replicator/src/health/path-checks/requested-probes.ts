import type { Layout } from './layout.ts';
import type { LinkWatch } from './link-watch.ts';
import type { Evidence, ProbeRequest } from './messages.ts';
import type { Probe } from './network.ts';
import { missMs, silentPeerMs } from './pace.ts';

/** Further doubts of other firewalls get no answer. */
const requestsMax = 8_192;
/** The answer has to arrive before the other firewall ends its round. A later reply counts for the next one. */
const answerMs = missMs / 2;

/** One silence of another firewall. */
interface RequestedProbe {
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
export class RequestedProbes {
  /** By firewall and doubt. */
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
