import { Message } from '../queue/nft-transaction.ts';
import { NLM_F_DUMP, SUBSYSTEM_NFTABLES } from '../socket/netlink-protocol.ts';
import { readElements } from './nft-elements.ts';
import { SetSocket } from './set-socket.ts';

/** Lists the keys of small nftables sets. */
export class SetKeys {
  readonly #socket = new SetSocket();

  /** A missing set has none. @throws {NetlinkError} */
  read(family: number, names: readonly [table: string, set: string], keyBytes: number): Buffer[] {
    const type = (SUBSYSTEM_NFTABLES << 8) | Message.getElements;
    this.#socket.add({ type, family, flags: NLM_F_DUMP }, (writer) => {
      for (const [at, name] of names.entries()) writer.attributeText(at + 1, name);
    });
    return this.#socket
      .allAnswers()
      .flatMap((page) => readElements(page, { keyBytes, defaultTimeoutMs: 0 }))
      .map(({ key }) => Buffer.from(key, 'latin1'));
  }

  close(): void {
    this.#socket.close();
  }
}
