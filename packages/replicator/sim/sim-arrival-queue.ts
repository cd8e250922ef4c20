import type { ArrivalQueue, HeldReply } from '../src/base/ports.ts';
import type { Host } from './sim-host.ts';
import type { SimProcess } from './sim-process.ts';

/** One daemon's NFQUEUE before conntrack. Its packets are dropped with the daemon, and its rules expire while the daemon is frozen. */
export class SimArrivalQueue implements ArrivalQueue {
  readonly #host: Host;
  readonly #process: SimProcess;
  readonly #packets = new Map<number, () => void>();
  #lastId = 0;

  constructor(host: Host, process: SimProcess) {
    this.#host = host;
    this.#process = process;
  }

  listen(onPackets: (packets: readonly HeldReply[]) => void): void {
    const { conntrack, world } = this.#host;
    const process = this.#process;
    conntrack.holdArrival = (key, pass) => {
      if (!process.isAlive || !process.isRunning) return false;
      const id = ++this.#lastId;
      this.#packets.set(id, pass);
      process.setTimer(world.random.between(0, 1), () => onPackets([{ id, key }]));
      return true;
    };
  }

  release(ids: readonly number[]): void {
    for (const id of ids) {
      const pass = this.#packets.get(id);
      if (!this.#packets.delete(id)) this.#host.world.fail(`packet ${id} is released twice`);
      if (this.#process.isAlive) pass?.();
    }
  }

  drop(ids: readonly number[]): void {
    this.#host.world.coverage.add('NAT clash');
    for (const id of ids) this.#packets.delete(id);
  }
}
