// The kernel's bytes for the elements that nft lists. The thread of the replicated sets knows elements only in that form.
import { PROTOCOL_NUMBERS, Protocol } from '@raftwall/netlink/constants';
import { parsePrefix } from '../../config/ip.ts';
import { inSlices } from '../../runtime/pacing.ts';
import { fieldsOf, type SetElement } from './element.ts';

const interfaceNameBytes = 16;
/** nft lists a protocol by its name. */
const protocols = new Map<string, number>([
  ...Object.entries(PROTOCOL_NUMBERS),
  ['ipv6-icmp', Protocol.icmpv6],
]);

export async function startsOfAll(elements: readonly SetElement[]): Promise<string[]> {
  const starts: string[] = [];
  await inSlices(elements.values(), ({ key }) => starts.push(...startsOf(key)));
  return starts;
}

/**
 * The bytes of a key, or of the start of its range, as Latin-1.
 * A number has several forms, because its type is not known here. A key that cannot be read has none.
 */
export function startsOf(key: string): string[] {
  const fields = fieldsOf(key).map(formsOf);
  // The kernel pads each field of a concatenation to four bytes.
  const padded = (form: string): string =>
    fields.length === 1 ? form : form.padEnd(4 * Math.ceil(form.length / 4), '\0');
  return fields.reduce(
    (starts, forms) => starts.flatMap((start) => forms.map((form) => start + padded(form))),
    [''],
  );
}

function latin1(bytes: Uint8Array): string {
  return Buffer.from(bytes).toString('latin1');
}

function formsOf(field: string): string[] {
  if (field.startsWith('"')) return [field.slice(1, -1).padEnd(interfaceNameBytes, '\0')];
  if (protocols.has(field)) return [String.fromCharCode(protocols.get(field)!)];
  const [first = ''] = field.split(/[/-]/);
  if (/^(?:[\da-f]{2}:){5}[\da-f]{2}$/i.test(first))
    return [latin1(Buffer.from(first.replaceAll(':', ''), 'hex'))];
  if (!/^(?:\d+|0x[\da-f]+)$/i.test(first)) {
    const prefix = parsePrefix(first);
    return prefix === null ? [] : [latin1(prefix.bytes)];
  }
  const value = Number(first);
  const widths = [1, 2, 4].filter((bytes) => value < 256 ** bytes);
  return widths.flatMap((bytes) => {
    const form = Buffer.alloc(bytes);
    form.writeUIntBE(value, 0, bytes);
    // A mark has the byte order of the host.
    return bytes === 4 ? [latin1(form), latin1(form.reverse())] : [latin1(form)];
  });
}
