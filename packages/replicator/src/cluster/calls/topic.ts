import { pack, unpack } from 'msgpackr';

/** How a request or an answer is written as text. */
interface Format<Value> {
  encode(value: Value): string;
  /** @throws {Error} If the text is malformed. */
  decode(text: string): Value;
}

/** One kind of call between members. Its name and its formats are part of the protocol. */
export interface Topic<Request, Answer> {
  /** The first word of its requests. A topic with an empty name gets the requests that no other topic has. */
  readonly name: string;
  readonly request: Format<Request>;
  readonly answer: Format<Answer>;
}

const none: Format<void> = { encode: () => '', decode: () => undefined };
const text: Format<string> = { encode: String, decode: String };
const number: Format<number> = { encode: String, decode: Number };

function json<Value>(): Format<Value> {
  return { encode: JSON.stringify, decode: JSON.parse };
}

/** For values that contain bytes. */
function packed<Value>(): Format<Value> {
  return {
    encode: (value) => pack(value).toString('base64'),
    decode: (text) => unpack(Buffer.from(text, 'base64')),
  };
}

/** A list with spaces between its items. */
function words<List extends readonly unknown[]>(item: Format<List[number]>): Format<List> {
  return {
    encode: (list) => list.map((it) => item.encode(it)).join(' '),
    decode: (line) => line.split(' ').map((it) => item.decode(it)) as unknown as List,
  };
}

export function topic<Request, Answer>(
  name: string,
  request: Format<Request>,
  answer: Format<Answer>,
): Topic<Request, Answer> {
  return { name, request, answer };
}

export const formats = { none, text, number, json, packed, words };
