import { isDeepStrictEqual } from 'node:util';
import { nextBeatMs } from '../../base/tasks.ts';
import { encodePeerMessage, PeerMessageKind } from '../../cluster/calls/messages.ts';
import { isWitness } from '../../cluster/log/cluster-state.ts';
import type { NodeContext } from '../../cluster/log/node-context.ts';
import { encodePathMessage, type PathMessage, type Summary } from './messages.ts';
import { retryMs, roundMs, silentPeerMs } from './pace.ts';

type StateMessage = Extract<PathMessage, { kind: 'state' }>;
type OwnState = Pick<StateMessage, 'wantsPaths' | 'isSound'> & { readonly summary: Summary };

/** Another firewall, as of its last message. */
export interface PathPeer extends Omit<StateMessage, 'kind' | 'wantsPaths'> {
  readonly atMs: number;
  /** When `isSound` last changed. */
  readonly soundSinceMs: number;
}

export type PathPeersDependencies = Pick<NodeContext, 'state' | 'consensus' | 'newId'>;

/** Keeps the other firewalls informed of this one's checks. A summary can be large, so it is sent only until they have it. */
export class PathPeers {
  /** Those that take part in the checks. */
  readonly all = new Map<string, PathPeer>();
  readonly #address: { readonly node: string; readonly group: string };
  readonly #dependencies: PathPeersDependencies;
  readonly #runId: string;
  /** By firewall: the last state that it was sent. */
  readonly #sent = new Map<
    string,
    { readonly key: string; readonly version: string; readonly dueAtMs: number }
  >();
  #summary: Summary | null = null;
  #serial = 0;

  constructor(node: string, group: string, dependencies: PathPeersDependencies) {
    this.#address = { node, group };
    this.#dependencies = dependencies;
    this.#runId = dependencies.newId();
  }

  /** Those whose summary has arrived. Before that, a probe could have another firewall's MAC address. */
  get known(): string[] {
    return [...this.all].filter(([, it]) => it.summary !== null).map(([id]) => id);
  }

  expire(nowMs: number): void {
    for (const [id, it] of this.all) if (nowMs - it.atMs >= silentPeerMs) this.all.delete(id);
  }

  onState(peer: string, { version, knows, summary, isSound }: StateMessage, nowMs: number): void {
    const before = this.all.get(peer);
    const isNew = summary !== null && version !== before?.version;
    const known = isNew
      ? { version, summary: withKnownMacs(summary, before?.summary) }
      : { version: before?.version ?? '', summary: before?.summary ?? null };
    const soundSinceMs = before?.isSound === isSound ? before.soundSinceMs : nowMs;
    this.all.set(peer, { ...known, knows, isSound, soundSinceMs, atMs: nowMs });
    // It has restarted, or has missed the summary.
    if (knows === '' && before?.knows !== '') this.#sent.delete(peer);
  }

  /** Sends this firewall's state where it has changed or is due. @param own its summary is a new object only after a change */
  publish({ summary, wantsPaths, isSound }: OwnState, nowMs: number): void {
    if (summary !== this.#summary) this.#serial += 1;
    this.#summary = summary;
    const version = `${this.#runId} ${this.#serial}`;
    for (const member of this.#dependencies.state.members()) {
      const { id } = member;
      if (id === this.#address.node || isWitness(member)) continue;
      const [peer, sent] = [this.all.get(id), this.#sent.get(id)];
      const knows = peer?.version ?? '';
      const key = `${version} ${peer?.version} ${wantsPaths} ${isSound}`;
      const isDue = sent === undefined || nowMs >= sent.dueAtMs;
      if (key === sent?.key && !isDue) continue;
      const isOnItsWay = sent?.version === version && !isDue;
      const lacksSummary = peer !== undefined && peer.knows !== version && !isOnItsWay;
      this.send([id], {
        kind: 'state',
        version,
        knows,
        wantsPaths,
        isSound,
        summary: lacksSummary ? summary : null,
      });
      this.#sent.set(id, {
        key,
        version: peer === undefined ? '' : version,
        dueAtMs: wantsPaths ? nowMs + retryMs : nextBeatMs(nowMs, roundMs),
      });
    }
  }

  send(peers: Iterable<string>, message: PathMessage): void {
    const operations = encodePathMessage(message);
    const bytes = encodePeerMessage({
      ...this.#address,
      kind: PeerMessageKind.pathChecks,
      id: '',
      operations,
    });
    for (const id of peers) this.#dependencies.consensus.sendDirect(id, bytes);
  }
}

/** Equal addresses stay the same object, so that this firewall's layout stays too. */
function withKnownMacs(summary: Summary, before: Summary | null | undefined): Summary {
  const macs = before?.macs;
  return macs && isDeepStrictEqual(macs, summary.macs) ? { ...summary, macs } : summary;
}
