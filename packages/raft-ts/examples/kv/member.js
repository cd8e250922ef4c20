/** One member: a Raft node that applies commands to the store, with HTTP in front of it. */
import { openNode } from 'raft-ts';
import { createHttpApi } from './http-api.js';
import { KvStore } from './kv-store.js';

/**
 * @import { Arguments } from './arguments.js'
 * @import { Server } from 'node:http'
 * @import { Replica } from 'raft-ts'
 * @import { Command, Outcome } from './kv-store.js'
 */

/** How long answers may take on the way out before connections are cut, milliseconds. */
const farewellMs = 1000;

/**
 * Starts the member and serves clients; ends the process with code 1 when it cannot, after a line that says why.
 *
 * @param {Arguments} options
 * @returns {Promise<() => Promise<void>>} Makes it leave in order.
 */
export async function runMember(options) {
  const store = new KvStore();
  const node = await open(options, store);
  const server = createHttpApi({ node, store });
  /** @param {Error} error */
  const fail = (error) => {
    // A member whose log or state machine has failed is down for good.
    console.error(error.message);
    process.exitCode = 1;
    void close(node, server);
  };
  node.raft.on('leader', (id, term) => console.log(`leader is ${id ?? 'unknown'}, term ${term}`));
  node.raft.on('snapshotInstalled', ({ lastIndex }) =>
    console.log(`took a snapshot of ${lastIndex}`),
  );
  node.raft.once('storageFailed', fail);
  node.raft.once('failed', fail);
  server.once('error', fail);
  server.listen(options.httpPort, () => {
    console.log(`member ${options.id} serves`, server.address());
  });
  return () => leave(node, server);
}

/**
 * @param {Arguments} options
 * @param {KvStore} store
 */
async function open(options, store) {
  try {
    return await openNode({
      directory: options.data,
      id: options.id,
      members: options.members,
      apply: (/** @type {Command} */ command) => store.apply(command),
      snapshots: {
        save: () => store.values,
        restore: (pairs) => {
          store.values = new Map(pairs);
        },
      },
      clusterId: 'kv-example',
      listen: options.listen,
      insecure: true, // plain TCP: give `tls` wherever strangers can reach the port
      segmentBytes: options.segmentBytes,
      proposalTimeoutMs: 3000,
      readTimeoutMs: 2000,
      snapshotEntriesMax: options.snapshotEntries,
      compactionTrailingEntries: Math.min(options.snapshotEntries, 4096),
      onWarning: (error) => console.error(error.message),
    });
  } catch (error) {
    // Damaged files, a directory that is in use, an address that is taken: the message says which.
    console.error(/** @type {Error} */ (error).message);
    process.exit(1);
  }
}

/**
 * Leaves in order: leadership goes to another member first, so that nobody waits for an election.
 *
 * @param {Replica<Command, Outcome>} node
 * @param {Server} server
 */
async function leave(node, server) {
  const { role, members } = node.status();
  const successor = members.find(({ id, reachable }) => id !== node.raft.id && reachable);
  if (role === 'leader' && successor !== undefined) {
    await node.raft.transferLeadership(successor.id).catch((error) => console.error(error.message));
  }
  await close(node, server);
}

/**
 * What still waits for an outcome is answered with `unknown`; the process ends with its last connection.
 *
 * @param {Replica<Command, Outcome>} node
 * @param {Server} server
 */
async function close(node, server) {
  server.close();
  await node.close().catch((error) => console.error(error.message));
  server.closeIdleConnections();
  setTimeout(() => server.closeAllConnections(), farewellMs).unref();
}
