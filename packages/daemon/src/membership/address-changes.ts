import { isDeepStrictEqual } from 'node:util';
import type { RaftNode, TcpTransport } from 'raft-ts';
import { parseEndpoint } from '../config/net-fields.ts';
import type { DaemonConfig } from '../config/options.ts';
import { contactOf } from '../pki/context.ts';
import { pkiOptions } from '../pki/credentials.ts';
import { messageOf } from '../runtime/failure-text.ts';
import type { Logger } from '../runtime/logger.ts';
import { ask } from '../setup/exchange.ts';

export interface AddressChangesDependencies {
  readonly config: () => DaemonConfig;
  readonly raft: Pick<RaftNode<unknown>, 'status' | 'changeMembership'>;
  readonly tcp: Pick<TcpTransport, 'setNewAddresses'>;
  readonly logger: Pick<Logger, 'info' | 'debug'>;
}

const retryMs = 1_000;

/**
 * Brings the addresses of `cluster.members` into the Raft configuration. The members dial both addresses meanwhile. Each member
 * changes only its own, so an old file on another one cannot change it back.
 */
export class AddressChanges {
  readonly #dependencies: AddressChangesDependencies;
  #pending: ReadonlyMap<string, string> = new Map();
  #nextTryMs = 0;

  constructor(dependencies: AddressChangesDependencies) {
    this.#dependencies = dependencies;
  }

  poll(): void {
    const { config, tcp } = this.#dependencies;
    const pending = this.#differences();
    if (!isDeepStrictEqual(pending, this.#pending)) tcp.setNewAddresses(pending);
    this.#pending = pending;
    const own = pending.get(config().node.id);
    if (own !== undefined && performance.now() >= this.#nextTryMs) void this.#request(own);
  }

  /** On the leader. */
  move(id: string, address: string): Promise<unknown> {
    return this.#dependencies.raft.changeMembership({ move: { [id]: address } });
  }

  /** Without a secret, the file lists only the first members, and may be outdated. */
  #differences(): ReadonlyMap<string, string> {
    const { cluster, peers } = this.#dependencies.config();
    if (!peers.secretFile) return new Map();
    const { addresses } = this.#dependencies.raft.status().config;
    const changed = cluster.members.filter(
      ({ id, address }) => Object.hasOwn(addresses, id) && !isSame(addresses[id]!, address.text),
    );
    return new Map(changed.map(({ id, address }) => [id, address.text]));
  }

  async #request(address: string): Promise<void> {
    const { config, raft, logger } = this.#dependencies;
    const { id, leader, config: logged } = raft.status();
    if (leader === null) return;
    this.#nextTryMs = Number.POSITIVE_INFINITY;
    try {
      if (leader === id) await this.move(id, address);
      else {
        const context = { config, files: pkiOptions(config())!.files };
        const target = { id: leader, address: logged.addresses[leader] ?? '' };
        await ask(await contactOf(context, target), 'move', { id, address });
      }
      logger.info({ address }, `The address of ${id} is now ${address}`);
    } catch (error) {
      logger.debug(`Could not change the address of ${id} yet: ${messageOf(error)}`);
    }
    this.#nextTryMs = performance.now() + retryMs;
  }
}

/** The interface of a link-local address has another name on each machine. */
function isSame(left: string, right: string): boolean {
  const bare = (text: string) => parseEndpoint(text, 0)?.text.replace(/%[^\]]*/, '');
  return bare(left) === bare(right);
}
