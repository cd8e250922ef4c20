import { FlowCodecError } from '@raftwall/flow-table';
import fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { ClusterStateFormatError, CommandFormatError } from '../../src/base/errors.ts';
import { ClusterState } from '../../src/cluster/log/cluster-state.ts';
import { CommandKind, decodeCommand, encodeCommand } from '../../src/cluster/log/command.ts';
import {
  DifferenceKind,
  DifferenceList,
  decodeDifferences,
} from '../../src/replication/resync/difference-list.ts';
import { activeCluster } from '../support/fake-cluster.ts';
import { flowOf } from '../support/flows.ts';

const edits = fc.array(fc.tuple(fc.nat(), fc.nat(255)), { minLength: 1, maxLength: 6 });

/** Overwrites some bytes, and cuts the end off now and then. */
function spoilt(bytes: Uint8Array, changes: readonly (readonly [number, number])[]): Uint8Array {
  const copy = bytes.slice();
  for (const [at, value] of changes) copy[at % copy.length] = value;
  const [[at, value]] = changes as [readonly [number, number]];
  return value % 4 === 0 ? copy.subarray(0, at % copy.length) : copy;
}

/** One command of each kind that a cluster with some history has in its log, and what it may have besides. */
async function commandsOfAllKinds(): Promise<readonly Uint8Array[]> {
  const cluster = await activeCluster();
  for (let sport = 1; sport <= 20; sport += 1) cluster.node('fw1').kernel.born(flowOf({ sport }));
  await cluster.clock.advance(30_000);
  const request = '0123456789abcdef';
  const others = [
    { kind: CommandKind.limit, flowsMax: 2_000_000 },
    { kind: CommandKind.handover, group: 'default', target: 'fw2' },
    { kind: CommandKind.prepare, request: 'a1', group: 'default', targets: ['fw2'] },
    { kind: CommandKind.prepared, request: 'a1', group: 'default', node: 'fw2' },
    { kind: CommandKind.verify, request },
    { kind: CommandKind.question, request, topic: 'hook', nodes: ['fw2'], body: Uint8Array.of(7) },
    { kind: CommandKind.answer, request, node: 'fw2', body: Uint8Array.of(7) },
  ] as const;
  return [...cluster.log.map(({ data }) => data), ...others.map((it) => encodeCommand(it))];
}

describe('random and mutated bytes', () => {
  it('of a log entry are a command or are named by what is wrong with them, and nothing else', async () => {
    const commands = await commandsOfAllKinds();
    const kinds = new Set(commands.map((data) => decodeCommand(data).kind));
    expect(kinds.size).toBeGreaterThan(12);
    let refused = 0;
    const decode = (data: Uint8Array): void => {
      try {
        decodeCommand(data);
      } catch (error) {
        expect(error).toBeInstanceOf(CommandFormatError);
        refused += 1;
      }
    };
    fc.assert(
      fc.property(fc.constantFrom(...commands), edits, (data, changes) =>
        decode(spoilt(data, changes)),
      ),
      { numRuns: 3_000 },
    );
    fc.assert(fc.property(fc.uint8Array({ maxLength: 200 }), decode), { numRuns: 1_000 });
    expect(refused).toBeGreaterThan(500);
  });

  it('of the state beside the flows are a state or are refused as none', async () => {
    const cluster = await activeCluster();
    const bytes = cluster.node('fw1').state.encode();
    let refused = 0;
    fc.assert(
      fc.property(edits, (changes) => {
        try {
          ClusterState.decode(spoilt(bytes, changes));
        } catch (error) {
          expect(error).toBeInstanceOf(ClusterStateFormatError);
          refused += 1;
        }
      }),
      { numRuns: 2_000 },
    );
    expect(refused).toBeGreaterThan(100);
  });

  it('of named differences are such a list or are refused as none', () => {
    const list = new DifferenceList(100);
    for (let sport = 1; sport <= 10; sport += 1) {
      list.add(DifferenceKind.different, flowOf({ sport }), 3);
    }
    const bytes = list.encode();
    let refused = 0;
    const decode = (data: Uint8Array): void => {
      try {
        decodeDifferences(data);
      } catch (error) {
        if (!(error instanceof FlowCodecError)) expect(error).toBeInstanceOf(CommandFormatError);
        refused += 1;
      }
    };
    fc.assert(
      fc.property(edits, (changes) => decode(spoilt(bytes, changes))),
      { numRuns: 2_000 },
    );
    fc.assert(fc.property(fc.uint8Array({ maxLength: 200 }), decode), { numRuns: 500 });
    expect(refused).toBeGreaterThan(500);
  });
});
