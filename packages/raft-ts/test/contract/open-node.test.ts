import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { beforeEach, expect, it, onTestFinished } from 'vitest';
import { BootstrapMismatchError, ClosedError, NotLeaderError, openNode } from '../../src/index.ts';
import { freePort } from '../process/free-port.ts';

let directory: string;
let alone: Record<string, string>;

beforeEach(async () => {
  directory = mkdtempSync(join(tmpdir(), 'raft-ts-open-'));
  alone = { a: `127.0.0.1:${await freePort()}` };
  onTestFinished(() => rmSync(directory, { recursive: true }));
});

/** A member whose state is the list of its commands. */
async function openList(options = {}) {
  const state = { items: [], applied: 0 };
  const node = await openNode({
    directory,
    id: 'a',
    members: alone,
    apply(item) {
      state.applied++;
      return state.items.push(item);
    },
    snapshots: {
      save: () => state.items,
      restore: (items) => {
        state.items = items;
      },
    },
    ...options,
  });
  onTestFinished(() => node.close());
  return { node, state };
}

it('restores a snapshot and the log behind it, whatever text the commands hold', async () => {
  const commands = [{ text: 'two\nlines\u2028' }, 'ü'.repeat(600_000), null, [1.5, true]];
  const shortLog = { segmentBytes: 4096, compactionTrailingEntries: 0 };
  const first = await openList(shortLog);
  await first.node.waitForLeader();
  for (const command of commands) await first.node.propose(command);
  const { lastIndex } = await first.node.raft.snapshot();
  expect(await first.node.propose('last')).toMatchObject({ result: 5 });
  await first.node.raft.compact(lastIndex);
  await first.node.close();

  const { node, state } = await openList(shortLog);
  await node.waitForLeader();
  expect(await node.read(() => state.items)).toEqual([...commands, 'last']);
  expect(state.applied).toBe(1);
});

it('ends a wait for a leader at its timeout, and when it is closed', async () => {
  const { node } = await openList({ members: { ...alone, b: `127.0.0.1:${await freePort()}` } });
  await expect(node.waitForLeader(50)).rejects.toThrow(NotLeaderError);
  const rejected = expect(node.waitForLeader()).rejects.toThrow(ClosedError);
  await node.close();
  await rejected;
});

it('stops when apply throws, and says why', async () => {
  const apply = () => {
    throw new Error('a defect in apply');
  };
  const warnings = [];
  const { node } = await openList({ apply, onWarning: (it) => warnings.push(it.message) });
  await node.waitForLeader();
  await expect(node.propose(1)).rejects.toThrow();
  await expect(node.waitForLeader()).rejects.toThrow('a defect in apply');
  expect(warnings).toEqual([expect.stringContaining('a defect in apply')]);
});

it('does not listen beyond loopback without TLS, unless it is told to', async () => {
  await expect(openList({ listen: '0.0.0.0:0' })).rejects.toThrow(/insecure.*no tls/);
});

it.each([
  [{ id: 'x' }, /^id must be one of members/],
  [{ id: 1 }, /^id must be a string/],
  [{ apply: undefined }, /^apply must be a function/],
  [{ apply: async () => {} }, /^apply must be .* not async/],
  [{ members: { a: '127.0.0.1' } }, /^members.a must be host:port/],
])('names the option that is wrong: %o', async (options, message) => {
  await expect(openList(options)).rejects.toThrow(message);
});

it("refuses another member's directory", async () => {
  const members = { ...alone, b: `127.0.0.1:${await freePort()}` };
  await (await openList({ members })).node.close();
  await expect(openList({ members, id: 'b' })).rejects.toThrow(/no member but b has used/);
});

it('refuses a command that JSON would change', async () => {
  const { node, state } = await openList();
  await node.waitForLeader();
  await expect(node.propose(undefined)).rejects.toThrow('the command must be a JSON value');
  for (const value of [new Map(), new Date(), Number.NaN, () => 1, 1n])
    await expect(node.propose({ value })).rejects.toThrow('"value" in the command must be');
  await node.propose({ absent: undefined });
  expect(state.items).toEqual([{}]);
});

it.each([[{ items: [1] }], ['[1]'], [1], [[new Set([1])]]])(
  'takes no snapshot that would lose the state %o',
  async (saved) => {
    const snapshots = { save: () => saved, restore: () => {} };
    const warnings = [];
    const { node } = await openList({ snapshots, onWarning: (it) => warnings.push(it.message) });
    await node.waitForLeader();
    await node.propose(1);
    await expect(node.raft.snapshot()).rejects.toThrow();
    expect(warnings).toEqual([expect.stringMatching(/must (return a list|be a JSON value)/)]);
  },
);

it('leaves the directory unlocked when it refuses other members', async () => {
  await (await openList()).node.close();
  const members = { ...alone, b: '127.0.0.1:1' };
  await expect(openList({ members })).rejects.toThrow(BootstrapMismatchError);
  expect(await (await openList()).node.waitForLeader()).toBe('a');
});
