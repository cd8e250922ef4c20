/**
 * Prepares a message for another thread. A structured clone copies the whole buffer behind a view, and a small `Buffer` is a view of
 * Node.js's pool, which has up to 64 KiB. The receiver would have to collect its whole heap every few seconds to free those copies.
 *
 * @returns The message, with a copy of its own for each field that is a part of a larger buffer.
 */
export function trimViews<Message>(message: Message): Message {
  let trimmed = message;
  for (const name in message) {
    const field = message[name];
    const isPart = field instanceof Uint8Array && field.byteLength < field.buffer.byteLength;
    if (!isPart) continue;
    trimmed = Object.assign(Array.isArray(message) ? [] : {}, trimmed, {
      [name]: new Uint8Array(field),
    });
  }
  return trimmed;
}
