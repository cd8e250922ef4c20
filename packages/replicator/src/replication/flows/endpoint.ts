import { type Prefix, parsePrefix } from '../../base/address.ts';
import { AddressFormatError } from '../../base/errors.ts';

/** One end of a tuple in a search. null matches anything. */
export interface Endpoint {
  readonly prefix: Prefix | null;
  readonly port: number | null;
}

const forms = [
  /^(?<port>\d+)$/,
  /^(?<address>[^:[]+):(?<port>\d+)$/,
  /^\[(?<address>.+)\](?::(?<port>\d+))?$/,
];

/** Parses `PORT`, `PREFIX`, `PREFIX:PORT` or `[PREFIX]:PORT`. @throws {AddressFormatError} */
export function parseEndpoint(text: string): Endpoint {
  const match = forms.find((form) => form.test(text))?.exec(text);
  if (!match) return { prefix: parsePrefix(text), port: null };
  const { address, port } = match.groups!;
  if (Number(port) > 65_535) throw new AddressFormatError(text);
  return {
    prefix: address === undefined ? null : parsePrefix(address),
    port: port === undefined ? null : Number(port),
  };
}
