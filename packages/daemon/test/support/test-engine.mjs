import { runDataThread } from '../../dist/data-thread/run-data-thread.js';

/** Reports all input to the main thread, and runs its commands. */
runDataThread(({ kernel, clock, replyQueue, sendToPeer, post }) => {
  const commands = {
    send: (to, bytes) => sendToPeer(to, bytes) || post(['unsent', to]),
    hang: (cell, ms = 20_000) => Atomics.wait(cell, 0, 0, ms),
    now: () => post(['now', clock.nowMs()]),
    measure: (bytes) => post(['received', bytes.buffer.byteLength, Buffer.from(bytes)]),
    release: (id) => replyQueue.release([id]),
    listen: (isFailing) =>
      kernel.listen({
        onEvents: (events) => {
          if (isFailing) throw new Error('broken engine');
          while (events.next()) {
            const { protocol } = events.entry;
            // Promises must continue without further input.
            void kernel.caughtUp().then(() => post(['event', protocol]));
          }
        },
        onOverrun: (times) => post(['overrun', times]),
      }),
  };
  replyQueue?.listen((held) => post(['held', held[0].id]));
  return {
    onMessage: ([name, ...values]) => commands[name](...values),
    onPeerMessage: (from, bytes) => post([from, Buffer.from(bytes).toString('latin1')]),
  };
});
