import { attribute, attributes } from '../host/nftables-reader.ts';
import { Message } from '../queue/nft-transaction.ts';
import { NLM_F_DUMP, SUBSYSTEM_NFTABLES } from '../socket/netlink-protocol.ts';
import { SetSocket } from './set-socket.ts';

// linux/netfilter/nf_tables.h.
const LIST = { table: 1, set: 2, elements: 3, element: 1 } as const;
const ELEMENT = { key: 1, data: 2, expression: 7 } as const;
const NFTA_DATA_VALUE = 1;
const NFTA_EXPR_DATA = 2;
const NFTA_COUNTER_PACKETS = 2;

export interface CountedElement {
  /** Valid until the next element is taken. */
  readonly key: Buffer;
  /** Only in a map. */
  readonly value: Buffer | undefined;
  readonly packets: number;
}

/** Reads an nftables set whose elements have counters. While the set grows, the kernel may repeat or skip an element. */
export function* countedElements(
  family: number,
  table: string,
  set: string,
): Generator<CountedElement> {
  const socket = new SetSocket();
  try {
    const type = (SUBSYSTEM_NFTABLES << 8) | Message.getElements;
    socket.add({ type, flags: NLM_F_DUMP, family }, (writer) => {
      writer.attributeText(LIST.table, table);
      writer.attributeText(LIST.set, set);
    });
    for (const { body } of socket.answers()) {
      for (const element of attributes(attribute(body, LIST.elements), LIST.element)) {
        const key = attribute(attribute(element, ELEMENT.key), NFTA_DATA_VALUE);
        const value = attribute(attribute(element, ELEMENT.data), NFTA_DATA_VALUE);
        const counter = attribute(attribute(element, ELEMENT.expression), NFTA_EXPR_DATA);
        const packets = attribute(counter, NFTA_COUNTER_PACKETS)?.readBigUInt64BE() ?? 0;
        if (key !== undefined) yield { key, value, packets: Number(packets) };
      }
    }
  } finally {
    socket.close();
  }
}
