import { deflateRawSync } from 'node:zlib';
import { Packr } from 'msgpackr';
import { describe, expect, it } from 'vitest';
import { CommandKind, decodeCommand } from '../../src/cluster/log/command.ts';
import { FakeCluster } from '../support/fake-cluster.ts';
import { flowOf } from '../support/flows.ts';

const flows = 500;
const packr = new Packr({ useRecords: false });
const wrapped = (bytes: Uint8Array) => packr.pack([1, CommandKind.deflated, bytes]);

async function afterBurst() {
  const cluster = new FakeCluster(['fw1', 'fw2', 'fw3']);
  await cluster.start();
  cluster.node('fw1').setVrrp('MASTER');
  await cluster.clock.advance(5_000);
  for (let sport = 1; sport <= flows; sport += 1)
    cluster.node('fw1').kernel.born(flowOf({ sport }));
  await cluster.clock.advance(500);
  expect(cluster.nodes.map(({ table }) => table.size)).toEqual([flows, flows, flows]);
  return {
    kinds: cluster.log.map(({ data }) => packr.unpack(data)[1]),
    logBytes: cluster.log.reduce((sum, { data }) => sum + data.length, 0),
    operationBytes: cluster
      .commands()
      .reduce((sum, it) => sum + ('operations' in it ? it.operations.length : 0), 0),
    appliedBytes: cluster.node('fw2').machine.appliedBytes,
  };
}

describe('a long batch', () => {
  it('is compressed', async () => {
    const { kinds, logBytes, operationBytes } = await afterBurst();
    expect(kinds).toContain(CommandKind.deflated);
    expect(logBytes).toBeLessThan(operationBytes / 2);
  });

  it('counts uncompressed towards the next checkpoint', async () => {
    const { appliedBytes, operationBytes } = await afterBurst();
    expect(appliedBytes).toBeGreaterThan(operationBytes);
  });

  it.each([
    ['is cut short', deflateRawSync(Buffer.alloc(2_000)).subarray(0, 5), /cannot be decompressed/],
    ['has over 32 MiB', deflateRawSync(Buffer.alloc(2 ** 25 + 1)), /cannot be decompressed/],
    ['is from a newer release', deflateRawSync(packr.pack([99, 1])), /format version 99/],
    ['is compressed twice', deflateRawSync(wrapped(deflateRawSync(''))), /not a readable command/],
  ])('is refused if it %s', (_, bytes, message) => {
    expect(() => decodeCommand(wrapped(bytes))).toThrow(message);
  });
});
