import type { PeerContact } from 'raft-ts';
import type { VrrpMode } from '../../src/base/options.ts';
import { Admin } from '../../src/operator/admin.ts';
import { HealthWatch } from '../../src/operator/status/health-watch.ts';
import type { Problem } from '../../src/views/health.ts';
import type { NodeStatus } from '../../src/views/status.ts';
import { FakeCluster, type FakeNode } from './fake-cluster.ts';

/** A node with the health check that the daemon gives it. */
export class WatchedNode {
  readonly node: FakeNode;
  readonly admin: Admin;
  readonly watch: HealthWatch;
  /** `level message`. */
  readonly log: string[] = [];
  /** Of its machine. */
  problems: Problem[] = [];
  /** Replaces what the transport knows of a peer. */
  readonly contacts = new Map<string, Partial<PeerContact>>();

  constructor(node: FakeNode, vrrpMode: VrrpMode, all: () => readonly WatchedNode[]) {
    const well = { failure: null, silentMs: 0, inboundHost: null, isOutboundOnly: false };
    const member = node.isWitness ? node.witness : node.replicator;
    this.node = node;
    this.admin = new Admin({ vrrpMode, transferTimeoutMs: 5_000 }, member, undefined, undefined, {
      contactOf: (peer) => ({ ...well, ...this.contacts.get(peer) }),
      problems: () => this.problems,
    });
    const { board } = this.admin;
    const log = (level: string) => (_: object, message: string) =>
      void this.log.push(`${level} ${message}`);
    const logger = { info: log('info'), warn: log('warn'), error: log('error') };
    const sendNote = (): void => {
      const note = board.note();
      if (note === undefined || !node.connected) return;
      for (const other of all()) if (other !== this) other.admin.board.onNote(node.id, note);
    };
    const onStatus = (status: NodeStatus): void => this.admin.drainTerm.check(status);
    this.watch = new HealthWatch({
      node: member,
      board,
      logger,
      poll: sendNote,
      sendNote,
      onStatus,
    });
    this.watch.start();
  }

  get health() {
    return this.admin.status().health!;
  }

  get codes(): string[] {
    return this.health.problems.map(({ code }) => code);
  }
}

/** Three members, of which fw1 is active. */
export async function watchedCluster(mode: VrrpMode = 'follow', witnesses: readonly string[] = []) {
  const cluster = await new FakeCluster(['fw1', 'fw2', 'fw3'], witnesses).start();
  const nodes: WatchedNode[] = [];
  for (const node of cluster.nodes) nodes.push(new WatchedNode(node, mode, () => nodes));
  cluster.node('fw1').setVrrp('MASTER');
  await cluster.clock.advance(3_000);
  for (const { log } of nodes) log.length = 0;
  const [fw1, fw2, fw3] = nodes as [WatchedNode, WatchedNode, WatchedNode];
  return { cluster, clock: cluster.clock, fw1, fw2, fw3 };
}
