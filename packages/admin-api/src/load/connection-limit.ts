import type { Socket } from 'node:net';

/** Limits the connections of one listener. Refusing new ones would let one client lock out all others, probes included. */
export class ConnectionLimit {
  readonly #max: number;
  /** Oldest first. */
  readonly #byAddress = new Map<string | undefined, Set<Socket>>();
  #count = 0;

  constructor(max: number) {
    this.#max = max;
  }

  /** At the limit, closes the oldest connection of the address that has the most. */
  add(socket: Socket): void {
    if (this.#count >= this.#max) this.#closeOne();
    const address = socket.remoteAddress;
    this.#byAddress.set(address, (this.#byAddress.get(address) ?? new Set()).add(socket));
    this.#count += 1;
    socket.once('close', () => this.#remove(address, socket));
  }

  #closeOne(): void {
    const all = [...this.#byAddress];
    if (all.length === 0) return;
    const [address, [oldest]] = all.reduce((most, it) => (it[1].size > most[1].size ? it : most));
    this.#remove(address, oldest!);
    oldest!.destroy();
  }

  #remove(address: string | undefined, socket: Socket): void {
    const sockets = this.#byAddress.get(address);
    if (sockets?.delete(socket)) this.#count -= 1;
    if (sockets?.size === 0) this.#byAddress.delete(address);
  }
}
