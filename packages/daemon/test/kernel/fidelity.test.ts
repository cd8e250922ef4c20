import { execFileSync } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import {
  type ExpectationFields,
  ExpectationRecord,
  ExpectationTable,
  FlowAttribute,
  type FlowFields,
  FlowRecord,
  FlowTable,
  OperationWriter,
} from '@raftwall/flow-table';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { hasSipHelper, NO_SIP_HELPER } from '../../../netlink/test/support/sip-helper.ts';
import { NetlinkKernel } from '../../src/testing/netlink-kernel.ts';
import {
  attributeCases,
  expectationOf,
  Protocol,
  protocolCases,
  rules,
} from '../support/sample-flows.ts';

/** Kernels of two machines: what the one has, the other is given by way of the flow table. */
class Machine {
  readonly name = `rwf${randomBytes(3).toString('hex')}`;
  readonly kernel: NetlinkKernel;

  constructor() {
    execFileSync('ip', ['netns', 'add', this.name]);
    execFileSync('ip', ['netns', 'exec', this.name, 'sh', '-c', 'cat | nft -f -'], {
      input: rules,
    });
    this.kernel = new NetlinkKernel(
      {
        namespace: `/run/netns/${this.name}`,
        // As it is: liberal would add flags of its own.
        tcpWindowTracking: 'strict',
        eventBufferBytes: 1_000_000,
        protocols: [],
        ignorePrefixes: [],
        zones: [],
      },
      {
        onFailure: (error) => {
          throw error;
        },
        logger: { warn: () => undefined },
      },
    );
  }

  async inject(flows: readonly FlowFields[]): Promise<number[]> {
    const errnos: number[] = [];
    for (let at = 0; at < flows.length; at += 100) {
      const batch = this.kernel.newBatch();
      for (const flow of flows.slice(at, at + 100)) {
        batch.create(flow, { timeoutSeconds: flow.timeoutSeconds, withStatus: true });
      }
      errnos.push(...(await this.kernel.execute(batch)));
    }
    return errnos;
  }

  /** The entries as they go into the log. */
  async operations(): Promise<Uint8Array> {
    const writer = new OperationWriter();
    await this.kernel.dump((page) => {
      while (page.next()) writer.create(page.entry);
    });
    await this.kernel.dumpExpectations((it) => writer.expect(it));
    return writer.finish();
  }

  async remove(): Promise<void> {
    await this.kernel.close();
    execFileSync('ip', ['netns', 'delete', this.name]);
  }
}

const { helper, master } = FlowAttribute;
const FIXED_TIMEOUT = 0x400;

/** All that a record says, as plain values; times only as far as they can be equal. */
function contentOf(flow: FlowFields): Record<string, unknown> {
  const copy = new FlowRecord();
  copy.copyFrom(flow);
  return { ...copy, timeoutSeconds: 0 };
}

const keyOf = (flow: FlowFields): string =>
  [flow.family, flow.protocol, flow.originalL4, flow.zone, ...flow.originalSource].join();

function readTable(table: FlowTable): Map<string, FlowRecord> {
  const rows = new Map<string, FlowRecord>();
  for (let cursor = 0; cursor >= 0; ) {
    cursor = table.forEachPage(cursor, 1000, (slot) => {
      const row = new FlowRecord();
      table.read(slot, row);
      rows.set(keyOf(row), row);
    });
  }
  return rows;
}

describe('what one kernel has comes through log and table into another kernel', () => {
  let from: Machine;
  let to: Machine;
  const cases = [...protocolCases(), ...attributeCases()];
  const flows = cases.map(({ flow }) => flow).filter((it) => it.helper !== 'sip' || hasSipHelper());
  const expecting = flows.filter(({ attributes }) => attributes & helper);
  const table = new FlowTable({}, { nowMs: () => performance.now() });
  const expectations = new ExpectationTable();
  const arrived = new Map<string, FlowRecord>();
  const rows = new Map<string, FlowRecord>();

  beforeAll(async () => {
    from = new Machine();
    to = new Machine();
    expect(await from.inject(flows)).toEqual(flows.map(() => 0));
    await expectInto(from, expecting.map(expectationOf));
    const operations = await from.operations();
    table.apply(operations);
    expectations.apply(operations);
    for (const [key, row] of readTable(table)) rows.set(key, row);
    const isRelated = ({ attributes }: FlowFields): number => (attributes & master ? 1 : 0);
    const ordered = [...rows.values()].sort((a, b) => isRelated(a) - isRelated(b));
    expect(await to.inject(ordered)).toEqual(ordered.map(() => 0));
    await expectInto(to, [...expectations.values()]);
    const back = new FlowTable({}, { nowMs: () => performance.now() });
    back.apply(await to.operations());
    for (const [key, row] of readTable(back)) arrived.set(key, row);
  });

  afterAll(async () => {
    await from.remove();
    await to.remove();
  });

  async function expectInto(machine: Machine, list: readonly ExpectationFields[]): Promise<void> {
    const batch = machine.kernel.newBatch();
    for (const it of list) {
      batch.expect(it);
      batch.limitExpectation(it);
    }
    expect([...(await machine.kernel.execute(batch))]).toEqual(list.flatMap(() => [0, 0]));
  }

  it.for(cases)('$name', ({ flow }, { skip }) => {
    skip(!flows.includes(flow), NO_SIP_HELPER);
    const row = rows.get(keyOf(flow));
    const found = arrived.get(keyOf(flow));
    expect(row).toBeDefined();
    expect(found).toBeDefined();
    // The second kernel says the same as the first, in every attribute and status bit.
    expect(contentOf(found!)).toEqual(contentOf(row!));
    // And the first said what it was told, with NAT bits and the rest of its own.
    const told = contentOf(flow);
    for (const [name, bit] of Object.entries(FlowAttribute)) {
      if (flow.attributes & bit) expect([name, row!.attributes & bit]).toEqual([name, bit]);
    }
    for (const field of [
      'replyL4',
      'mark',
      'helper',
      'zone',
      'replyZone',
      'tcpState',
      'sctpVerificationTagOriginal',
      'masterL4',
      'synproxyTimestampOffset',
      'sequenceAdjustReply',
      'replySource',
      'replyDestination',
    ] as const) {
      expect([field, row![field]]).toEqual([field, told[field]]);
    }
    expect(found!.timeoutSeconds).toBeGreaterThan(flow.timeoutSeconds - 30);
    expect(found!.timeoutSeconds).toBeLessThanOrEqual(flow.timeoutSeconds);
    expect((found!.status & FIXED_TIMEOUT) !== 0).toBe(flow.protocol === Protocol.gre);
  });

  it('expectations of every helper', async () => {
    const found = new Map<number, ExpectationRecord>();
    await to.kernel.dumpExpectations((it) => {
      found.set(it.master.originalL4, new ExpectationRecord().copyFrom(it));
    });
    expect(found.size).toBe(hasSipHelper() ? 3 : 2);
    for (const it of expectations.values()) {
      const copy = found.get(it.master.originalL4)!;
      expect({ ...copy, timeoutSeconds: 0 }).toEqual({ ...it, timeoutSeconds: 0 });
      expect(copy.timeoutSeconds).toBeGreaterThan(70);
      expect(copy.timeoutSeconds).toBeLessThanOrEqual(100);
    }
  });
});
