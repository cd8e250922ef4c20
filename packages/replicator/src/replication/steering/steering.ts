import { createHash } from 'node:crypto';
import type { FlowFields } from '@raftwall/flow-table';
import { AddressFamily } from '@raftwall/netlink/constants';
import type { Clock, Consensus } from '../../base/ports.ts';
import { Alarm, type Tasks } from '../../base/tasks.ts';
import { type ClusterState, isWitness } from '../../cluster/log/cluster-state.ts';
import { CommandKind, encodeCommand } from '../../cluster/log/command.ts';
import { noOwner, type SteeringMap, type SteeringMember } from '../../cluster/log/steering-map.ts';
import type { ForwardingFault } from '../../cluster/role/not-ready.ts';
import { Assignments } from './assignments.ts';
import { helloFrame } from './frames.ts';
import {
  type Candidate,
  effectiveOwners,
  Standing,
  type View,
  wantedOwners,
  withMember,
  withoutMembers,
} from './owners.ts';
import { isLost, lostRounds, type Peer, PeerProbes, probeMs } from './peer-probes.ts';
import { type SteeringKernel, type SteeringRules, uncomparedGateways } from './port.ts';
import { homeBucket, Ties } from './ties.ts';

interface LogAccess {
  readonly state: ClusterState;
  readonly consensus: Consensus;
  readonly tasks: Tasks;
  readonly newId: () => string;
}

export interface SteeringDependencies extends LogAccess {
  readonly kernel: SteeringKernel;
  readonly clock: Clock;
  readonly isReady: () => boolean;
  /** Whether the log is applied up to where it was at startup. */
  readonly isCaughtUp: () => boolean;
  /** Why this firewall must not carry flows; null if it may. */
  readonly fault: (wasReady: boolean) => ForwardingFault | null;
}

/** Without a quorum the stored map is used after this time. The kernel's own may be newer. */
const catchUpMs = 3_000;
/** A link that flaps must not take buckets each time. */
const stableRoundsMin = 10;
/** After so many rounds without a hello, another node sets a kernel's owners. */
const silentRounds = 3;
/** Firewalls that get the section together have loaded their rules, probed each other and shared the buckets by then. */
const startMs = 4_000;

/** Keeps the kernels' steering rules in line with the committed map, and the map in line with the firewalls that forward (ADR 21). */
export class Steering {
  readonly probes: PeerProbes;
  readonly kernel: SteeringKernel;
  /** As this kernel uses them; empty while nothing is steered. */
  owners: readonly number[] = [];
  /** Why this firewall takes no buckets. */
  fault: ForwardingFault | null = null;
  /** The other firewalls that are connected as members. */
  connected: readonly string[] = [];
  /** The links that are down on all firewalls. */
  unusedLinks: readonly number[] = [];
  /** A drain can be taken back, an exit cannot. */
  #leavesFor: 'drain' | 'exit' | null = null;
  readonly #id: string;
  readonly #boot: number;
  readonly #dependencies: SteeringDependencies;
  readonly #alarm: Alarm;
  readonly #ties = new Ties();
  readonly #assignments: Assignments;
  readonly #remoteAssignments = new WeakMap<Peer, Assignments>();
  #flows: number = Standing.empty;
  /** After a boot of all firewalls, this one has forwarded alone. The others lack its new flows until they are ready. */
  #wasAlone = false;
  /** Since startup or the last stall. */
  #rounds = 0;
  #probedAtMs = 0;
  #startedAtMs = 0;

  constructor(
    options: { readonly node: string; readonly kernelIncarnation: string },
    dependencies: SteeringDependencies,
  ) {
    const { kernel, clock } = dependencies;
    this.kernel = kernel;
    this.probes = new PeerProbes(kernel);
    this.#id = options.node;
    this.#boot = createHash('sha256').update(options.kernelIncarnation).digest().readUInt32BE();
    this.#dependencies = dependencies;
    this.#alarm = new Alarm(clock, () => this.#round());
    this.#assignments = new Assignments((frame) => kernel.sendToSelf(frame));
  }

  get map(): SteeringMap {
    return this.#dependencies.state.steering;
  }

  get isOwner(): boolean {
    return this.owners.includes(this.#member?.slot ?? -1);
  }

  get isStarting(): boolean {
    return this.#dependencies.clock.nowMs() - this.#startedAtMs < startMs;
  }

  get tiedBuckets(): number {
    return this.#ties.count(this.#dependencies.clock.nowMs());
  }

  start(): void {
    this.#startedAtMs = this.#dependencies.clock.nowMs();
    this.#round();
  }

  /** The rules stay, and the other nodes keep their owners up to date. */
  stop(): void {
    this.#alarm.stop();
  }

  /** Gives the buckets to the ready firewalls, as soon as there are some. */
  withdraw(reason: 'drain' | 'exit'): void {
    if (this.#leavesFor !== 'exit') this.#leavesFor = reason;
  }

  undrain(): void {
    if (this.#leavesFor === 'drain') this.#leavesFor = null;
  }

  /** Call it when the map has changed, so that all firewalls switch together. */
  onMap(): void {
    if (!this.#isStalled) this.#steer();
  }

  /** It works before this node steers, by the log's owners. */
  isOwnedElsewhere(flow: FlowFields): boolean {
    const nowMs = this.#dependencies.clock.nowMs();
    const owners =
      this.owners.length > 0 ? this.owners : this.#ties.applyTo(this.map.owners, nowMs);
    const found = this.ownerOf(flow, owners);
    return found !== null && found.owner !== this.#id;
  }

  /** @returns null if the flow is not steered */
  ownerOf(
    flow: FlowFields,
    owners: readonly number[] = this.owners,
  ): { readonly bucket: number; readonly owner: string } | null {
    const length = flow.family === AddressFamily.ipv4 ? 4 : 16;
    const client = flow.originalSource.subarray(0, length);
    const server = flow.replySource.subarray(0, length);
    const [from, to] = [this.kernel.linkTo(client), this.kernel.linkTo(server)];
    if (Math.min(from, to) < 0) return null;
    const staysInside = this.kernel.links[Math.max(from, to)]?.isInside;
    const bucket = staysInside ? homeBucket : this.kernel.bucketOf(from > to ? client : server);
    const owner = this.map.members.find(({ slot }) => slot === owners[bucket])?.id;
    return owner === undefined ? null : { bucket, owner };
  }

  get #member(): SteeringMember | undefined {
    return this.map.members.find(({ id }) => id === this.#id);
  }

  /** The others have taken over this kernel's owners, and the frames that wait are old. */
  get #isStalled(): boolean {
    return this.#dependencies.clock.nowMs() - this.#probedAtMs > 2 * lostRounds * probeMs;
  }

  #round(): void {
    this.#rounds = this.#isStalled ? 0 : this.#rounds + 1;
    const nowMs = this.#dependencies.clock.nowMs();
    if (nowMs - this.#probedAtMs > (silentRounds - 1) * probeMs) this.#assignments.reset();
    this.#probedAtMs = nowMs;
    this.#alarm.set(this.#probedAtMs + probeMs);
    this.kernel.poll(this.owners.length === 0 || this.owners[homeBucket] === this.#member?.slot);
    this.probes.follow(this.map.members.filter(({ id }) => id !== this.#id));
    this.probes.probe(this.map.cookie);
    this.#ties.extend(this.kernel.findings?.tieSeconds ?? [], nowMs);
    for (const { hello } of this.probes.peers) this.#ties.extend(hello?.tieSeconds ?? [], nowMs);
    this.#steer();
  }

  #steer(): void {
    const { state, clock, isCaughtUp } = this.#dependencies;
    const { map, kernel, probes } = this;
    if (kernel.links.length === 0) return;
    if (!isCaughtUp() && clock.nowMs() - this.#startedAtMs < catchUpMs) return;
    probes.follow(map.members.filter(({ id }) => id !== this.#id));
    // Another MAC address would cost this firewall its buckets.
    const macs = kernel.links.map(
      (it, link) => (it.isMissing && this.#member?.macs[link]) || it.mac,
    );
    const own = { id: this.#id, boot: this.#boot, macs };
    const listed = withMember(
      withoutMembers(map, (id) => state.member(id) === undefined),
      own,
    );
    if (listed !== map) proposeMap(this.#dependencies, listed);
    const member = this.#member;
    const committed = this.#newestOwners();
    // Until an owner has answered or is lost, the kernel's owners are better than a guess.
    const isUnknown = ({ answer, missed, member }: Peer): boolean =>
      answer === null && !missed.every(isLost) && committed.includes(member.slot);
    if (member === undefined || this.#rounds <= lostRounds || probes.peers.some(isUnknown)) return;
    const view = this.#view(member, committed);
    this.owners = this.#ties.applyTo(effectiveOwners(committed, view), clock.nowMs());
    const hasRules = kernel.ensure(this.#rules(), this.owners);
    if (hasRules) this.#assignments.update(map.cookie, this.owners, clock.nowMs());
    else this.#assignments.reset();
    this.#informPeers(view);
    if (!hasRules || listed !== map || committed !== map.owners) return;
    const owners = wantedOwners(committed, view);
    if (owners.some((slot, at) => slot !== committed[at]))
      proposeMap(this.#dependencies, { ...map, owners });
  }

  #newestOwners(): readonly number[] {
    const maps = [this.map, ...this.probes.peers.flatMap(({ hello }) => hello ?? [])];
    return maps.reduce((newest, it) => (it.revision > newest.revision ? it : newest)).owners;
  }

  #view(member: SteeringMember, owners: readonly number[]): View {
    const { state, consensus, isReady } = this.#dependencies;
    const others = consensus.status().members.filter((it) => it.id !== this.#id && it.connected);
    this.connected = others.map(({ id }) => id).filter((id) => !isWitness(state.member(id)));
    if (isReady()) this.#flows = Standing.eligible;
    else if (others.length === 0) this.#flows = Math.min(this.#flows, Standing.spare);
    const isConnected = (id: string): boolean => this.connected.includes(id);
    const broken = this.probes.brokenLinks(isConnected);
    this.unusedLinks = this.probes.unusedLinks(isConnected);
    const answering = this.probes.answering(broken);
    this.fault = this.#findFault(broken, answering);
    const isLeaving = this.#leavesFor !== null;
    const candidate = (
      { id, slot, boot }: SteeringMember,
      booted: number,
      stated: number,
      hasVips = false,
    ): Candidate => {
      const isOwner = stated === Standing.empty && booted === boot && owners.includes(slot);
      const isInSync = id === this.#id ? isReady() : state.member(id)?.ready === true;
      return {
        slot,
        hasVips,
        standing: isOwner ? Standing.owner : stated,
        isReady: stated === Standing.eligible && isInSync,
      };
    };
    const peers = answering.map((it) =>
      candidate(
        it.member,
        it.answer!.boot,
        it.hello?.standing ?? Standing.empty,
        it.hello?.hasVips,
      ),
    );
    const areEmpty = peers.every((it) => it.standing <= Standing.empty);
    this.#wasAlone = this.fault === null && (peers.length === 0 || (this.#wasAlone && areEmpty));
    const flows = Math.max(this.#flows, this.#wasAlone ? Standing.owner : Standing.empty);
    const standing = Math.min(flows, isLeaving ? Standing.spare : Standing.eligible);
    return {
      isLeaving,
      self: candidate(
        member,
        this.#boot,
        this.fault === null ? standing : Standing.faulty,
        this.kernel.hasVips,
      ),
      peers,
      isReachable: answering.every(
        (it) => it.stableRounds >= stableRoundsMin && it.answer!.layout >= member.since,
      ),
      connected: this.connected.map(
        (id) => this.map.members.find((it) => it.id === id)?.slot ?? noOwner,
      ),
    };
  }

  #findFault(broken: readonly number[], peers: readonly Peer[]): ForwardingFault | null {
    const { links, gateways, error } = this.kernel;
    const link = links[broken.find((it) => !this.unusedLinks.includes(it)) ?? -1];
    if (link?.isMissing) return { reason: 'link', text: `there is no interface ${link.name}` };
    if (link)
      return {
        reason: 'link',
        text: `${link.name} ${link.hasCarrier ? 'reaches no other firewall' : 'has no carrier'}`,
      };
    const better = peers.find(({ hello }) => {
      const theirs = hello?.gateways ?? uncomparedGateways;
      return (
        theirs !== uncomparedGateways && theirs !== gateways && (theirs & gateways) === gateways
      );
    });
    if (better)
      return {
        reason: 'no-route',
        text: `it has no route through a gateway on a side where ${better.member.id} has one`,
      };
    if (error !== null) return { reason: 'rules', text: error };
    return this.#dependencies.fault(this.#flows > Standing.empty);
  }

  #rules(): SteeringRules {
    const { cookie, members } = this.map;
    const addresses = this.#dependencies.state
      .members()
      .flatMap((it) => [...new Set(it.addresses)])
      .sort();
    return {
      cookie,
      boot: this.#boot,
      layout: Math.max(...members.map(({ since }) => since)),
      peers: this.probes.peers.map(({ member: { slot, macs } }) => ({ slot, macs })),
      ownAddresses: addresses.filter(
        (it, at) => it !== addresses[at - 1] && it !== addresses[at + 1],
      ),
      sharedAddresses: [...new Set(addresses.filter((it, at) => it === addresses[at - 1]))],
    };
  }

  /** The best node also sets the owners of the kernels that have no daemon. */
  #informPeers({ self, peers }: View): void {
    const { map, kernel, probes } = this;
    const hello = helloFrame(map.cookie, {
      ...map,
      standing: self.standing,
      gateways: kernel.gateways,
      hasVips: kernel.hasVips ?? false,
      downLinks: kernel.links.flatMap((it, link) => (it.hasCarrier ? [] : link)),
      tieSeconds: this.#ties.secondsLeft(this.#dependencies.clock.nowMs()),
    });
    const isBetter = ({ hello, helloAge, member }: Peer): boolean =>
      hello !== null &&
      helloAge < silentRounds &&
      (hello.standing - self.standing || self.slot - member.slot) > 0;
    const isBest = self.standing !== Standing.faulty && !probes.peers.some(isBetter);
    for (const peer of probes.peers) {
      const send = (frame: Buffer): void => {
        const link = probes.controlLink(peer);
        kernel.send(link, peer.member.macs[link] ?? peer.member.macs[0]!, frame);
      };
      send(hello);
      if (
        isBest &&
        peer.helloAge >= silentRounds &&
        peers.some(({ slot }) => slot === peer.member.slot)
      ) {
        const assignments = this.#remoteAssignments.get(peer) ?? new Assignments(send);
        this.#remoteAssignments.set(peer, assignments);
        assignments.update(map.cookie, this.owners, this.#dependencies.clock.nowMs());
      } else this.#remoteAssignments.delete(peer);
    }
  }
}

/** For a firewall without the section `steering`. */
export function leaveSteering(node: string, log: LogAccess): void {
  const map = withoutMembers(log.state.steering, (id) => id === node);
  if (map !== log.state.steering) proposeMap(log, map);
}

function proposeMap({ consensus, tasks, newId }: LogAccess, changed: SteeringMap): void {
  if (!consensus.status().quorum) return;
  const map = { ...changed, revision: changed.revision + 1, cookie: changed.cookie || newId() };
  tasks.run('steering', () =>
    consensus.propose(encodeCommand({ kind: CommandKind.steering, map })),
  );
}
