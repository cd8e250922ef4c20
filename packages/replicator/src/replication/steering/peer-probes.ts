import type { SteeringMember } from '../../cluster/log/steering-map.ts';
import { type Answer, type Hello, probeFrame, readAnswer, readHello } from './frames.ts';
import type { SteeringKernel } from './port.ts';

export const probeMs = 100;
/** Rounds are counted, and not time, so that a daemon which was stalled does not take the others for dead. */
export const lostRounds = 5;

/** The state of the paths to another firewall. */
export interface Peer {
  member: SteeringMember;
  /** By link: the probes since its kernel's last answer. */
  readonly missed: number[];
  /** For how many rounds no link has been lost. */
  stableRounds: number;
  answer: Answer | null;
  /** null while its daemon is silent. */
  hello: Hello | null;
  helloAge: number;
  /** As of its last hello. */
  downLinks: readonly number[];
}

/** Probes the other firewalls' kernels on the way that steered packets take. */
export class PeerProbes {
  peers: readonly Peer[] = [];
  readonly #kernel: SteeringKernel;

  constructor(kernel: SteeringKernel) {
    this.#kernel = kernel;
  }

  follow(members: readonly SteeringMember[]): void {
    const { links } = this.#kernel;
    this.peers = members.map((member) => {
      const known = this.peers.find((it) => it.member.since === member.since);
      if (known?.missed.length === links.length) return Object.assign(known, { member });
      const missed = links.map(() => 0);
      return {
        member,
        missed,
        stableRounds: 0,
        answer: null,
        hello: null,
        helloAge: 0,
        downLinks: [],
      };
    });
  }

  /** Reads the results of the last round, and begins the next. */
  probe(cookie: string): void {
    const kernel = this.#kernel;
    for (const peer of this.peers) {
      for (const link of peer.missed.keys()) peer.missed[link]! += 1;
      peer.helloAge += 1;
    }
    for (const link of kernel.links.keys()) {
      kernel.receive(link, (mac, frame) => this.#onFrame(link, mac, frame, cookie));
      for (const { member } of this.peers) {
        if (member.macs.length === kernel.links.length)
          kernel.send(link, member.macs[link]!, probeFrame);
      }
    }
    for (const peer of this.peers) {
      if (peer.helloAge >= lostRounds) peer.hello = null;
      const hasLost = peer.missed.some((it, link) => isLost(it) && !this.#isDownWith(peer, link));
      peer.stableRounds = hasLost ? 0 : peer.stableRounds + 1;
    }
  }

  /** The links that have failed at this end: they have no carrier, or reach none of at least two firewalls that run. */
  brokenLinks(isConnected: (id: string) => boolean): readonly number[] {
    const running = this.#running(isConnected);
    const isSilent = (link: number): boolean => {
      const linked = running.filter(({ downLinks }) => !downLinks.includes(link));
      return linked.length >= 2 && linked.every(({ missed }) => isLost(missed[link]!));
    };
    return this.#kernel.links.flatMap((it, link) => (!it.hasCarrier || isSilent(link) ? link : []));
  }

  /** The links that are down on all firewalls. No firewall is worse than another for them. */
  unusedLinks(isConnected: (id: string) => boolean): readonly number[] {
    const running = this.#running(isConnected);
    const others = running.length > 0 ? running : this.peers;
    return this.#kernel.links.flatMap((it, link) =>
      !it.hasCarrier && others.every((peer) => this.#isDownWith(peer, link)) ? link : [],
    );
  }

  /** The firewalls that answer on all other links. */
  answering(brokenLinks: readonly number[]): readonly Peer[] {
    return this.peers.filter(({ missed, answer }) => {
      const working = missed.filter((_, link) => !brokenLinks.includes(link));
      return answer !== null && working.length > 0 && !working.some(isLost);
    });
  }

  /** The first inside link on which the peer answers. The cookie never passes an outside link. */
  controlLink({ missed }: Peer): number {
    const link = missed.findIndex((it, link) => it < 2 && this.#carriesControl(link));
    return Math.max(0, link);
  }

  #carriesControl(link: number): boolean {
    return link === 0 || this.#kernel.links[link]!.isInside === true;
  }

  #isDownWith(peer: Peer, link: number): boolean {
    return !this.#kernel.links[link]!.hasCarrier && peer.downLinks.includes(link);
  }

  #running(isConnected: (id: string) => boolean): readonly Peer[] {
    return this.peers.filter((it) => !it.missed.every(isLost) || isConnected(it.member.id));
  }

  #onFrame(link: number, mac: string, frame: Buffer, cookie: string): void {
    const peer = this.peers.find(({ member }) => member.macs[link] === mac);
    if (peer === undefined) return;
    const [answer, hello] = [
      readAnswer(frame),
      this.#carriesControl(link) ? readHello(frame, cookie) : null,
    ];
    if (answer !== null) [peer.answer, peer.missed[link]] = [answer, 0];
    if (hello !== null) [peer.hello, peer.helloAge, peer.downLinks] = [hello, 0, hello.downLinks];
  }
}

export function isLost(missed: number): boolean {
  return missed >= lostRounds;
}
