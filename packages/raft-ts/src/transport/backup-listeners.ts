import net from 'node:net';
import { type Address, formatAddress } from './address.ts';

/** Listens on this member's backup addresses, and passes the connections to its main server. */
export class BackupListeners {
  readonly #main: net.Server;
  readonly #onListening: (server: net.Server) => void;
  readonly #servers = new Map<string, net.Server>();

  constructor(main: net.Server, onListening: (server: net.Server) => void) {
    this.#main = main;
    this.#onListening = onListening;
  }

  /** Call it regularly: an address that the machine lacks is tried again. The peers report its link as down meanwhile. */
  update(addresses: readonly Address[]): void {
    const wanted = new Map(
      addresses.filter((it) => !this.#isCovered(it)).map((it) => [formatAddress(it), it]),
    );
    for (const [name, server] of this.#servers) {
      if (!wanted.has(name) && this.#servers.delete(name)) server.close();
    }
    for (const [name, address] of wanted) {
      if (this.#servers.has(name)) continue;
      const server = net.createServer({ noDelay: true }, (socket) =>
        this.#main.emit('connection', socket),
      );
      this.#servers.set(name, server);
      server.maxConnections = this.#main.maxConnections;
      server.on('error', () => server.listening || this.#servers.delete(name));
      server.listen(address, () =>
        this.#servers.get(name) === server ? this.#onListening(server) : server.close(),
      );
    }
  }

  #isCovered({ host, port }: Address): boolean {
    const main = this.#main.address() as net.AddressInfo;
    return port === main.port && [host, '::', net.isIPv4(host) && '0.0.0.0'].includes(main.address);
  }
}
