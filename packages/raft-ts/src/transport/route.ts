import { Buffer } from 'node:buffer';
import type { NodeId } from '../core/types.ts';
import { type Address, formatAddress, inZone } from './address.ts';
import type { TransportContext } from './context.ts';
import { ProtocolError } from './errors.ts';
import { FrameType } from './frame.ts';
import { Lane } from './lane.ts';

/** A probe needs more than one Ethernet frame, so it also fails on a link that drops full-size packets. */
const probeBytes = 1_500;

export interface RouteOwner {
  readonly isInUse: (route: Route) => boolean;
  /** A lane has connected or was lost. */
  readonly onChange: (route: Route) => void;
}

/** One link to a peer: its two message lanes to one of its addresses. */
export class Route {
  /** `host:port`, as it was given. */
  readonly address: string;
  readonly dialled: Address;
  readonly control: Lane;
  readonly bulk: Lane;
  /** The number of the last probe that it has answered. */
  answered = Number.NEGATIVE_INFINITY;
  /** The last round in which it did not work while another link did. */
  failedAt = Number.NEGATIVE_INFINITY;

  constructor(context: TransportContext, peer: NodeId, address: Address, owner: RouteOwner) {
    this.address = formatAddress(address);
    this.dialled = inZone(address, context.zoneOf(peer));
    const destination = { peer, address: this.dialled, isInUse: () => owner.isInUse(this) };
    const events = {
      onChange: () => owner.onChange(this),
      onProbe: (body: Buffer) => {
        if (body.length !== probeBytes) throw new ProtocolError('no answer to a probe');
        this.answered = body.readDoubleLE();
      },
    };
    this.control = new Lane(context, { ...destination, lane: 'control' }, events);
    this.bulk = new Lane(context, { ...destination, lane: 'bulk' }, events);
  }

  /** Both lanes work: with one of them alone a leader could be elected that cannot replicate. */
  get isReady(): boolean {
    return this.control.isReady && this.bulk.isReady;
  }

  get lanes(): readonly Lane[] {
    return [this.control, this.bulk];
  }

  probe(round: number): void {
    const body = Buffer.allocUnsafe(probeBytes).fill(0);
    body.writeDoubleLE(round);
    this.control.sendFrame(FrameType.probe, body);
  }
}
