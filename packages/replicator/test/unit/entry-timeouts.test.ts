import { FlowAttribute, type FlowRecord } from '@raftwall/flow-table';
import { ConntrackTcpFlag } from '@raftwall/netlink/constants';
import { describe, expect, it } from 'vitest';
import { applierDefaults } from '../../src/base/options.ts';
import { EntryTimeouts } from '../../src/replication/kernel/entry-timeouts.ts';
import { established, flowOf } from '../support/flows.ts';

const timeouts = new EntryTimeouts(applierDefaults);
const OFFLOAD = 1 << 14;

/** As the kernel reports a flow in a flowtable; what a reused cell has of other flows is rubbish. */
function offloaded(protocol: number): FlowRecord {
  const flow = flowOf({
    protocol,
    status: established | OFFLOAD,
    timeoutSeconds: 77_777,
    state: 7,
  });
  flow.attributes &= ~(FlowAttribute.timeout | FlowAttribute.tcp);
  return flow;
}

describe('K14 holds that ran down', () => {
  it.each([
    [432_000, [true, true, true, false]],
    [7_440, [true, true, true, false]],
    [3_600, [true, true, false, false]],
  ])(
    'K14 holds: an established connection is worn when its next keepalive may be late, of %i s',
    (tcpEstablishedSeconds, worn) => {
      const other = new EntryTimeouts({ ...applierDefaults, tcpEstablishedSeconds });
      const entries = [300, 3_000, 7_100, 11_000].map((left) => flowOf({ timeoutSeconds: left }));
      expect(entries.map((entry) => other.hasAgedTimeout(flowOf(), entry))).toEqual(worn);
    },
  );

  it('K14 holds: a standby never keeps a flow for less time than it has left', () => {
    const row = flowOf({ protocol: 17, timeoutSeconds: 400 });
    const entry = (timeoutSeconds: number) => flowOf({ protocol: 17, timeoutSeconds });
    expect([301, 399, 401].map((left) => timeouts.isDue(row, entry(left)))).toEqual([
      true,
      true,
      false,
    ]);
  });
});

describe('K14 holds of established TCP with a timeout of 40 s', () => {
  const short = new EntryTimeouts({ ...applierDefaults, tcpEstablishedSeconds: 40 });
  const copy = flowOf({ timeoutSeconds: 500 });

  it('M6: only packets and no helper have given an entry more than the default', () => {
    const used = (spec) => {
      const flow = flowOf(spec);
      flow.tcpFlagsOriginal |= ConntrackTcpFlag.maxAckSet;
      return flow;
    };
    const long = { timeoutSeconds: 3_600 };
    const longer = [used(long), flowOf({ ...long, protocol: 17 })];
    const others = [
      copy,
      used({ timeoutSeconds: 40 }),
      used({ ...long, state: 5 }),
      used({ ...long, helper: 'sip' }),
      flowOf({ protocol: 17, timeoutSeconds: applierDefaults.udpStreamSeconds }),
      offloaded(17),
    ];
    expect([...longer, ...others].filter((it) => short.exceedsDefault(it))).toEqual(longer);
  });

  it('are not confused with a timeout policy', () => {
    const used = flowOf({ timeoutSeconds: 500 });
    used.tcpFlagsOriginal |= ConntrackTcpFlag.maxAckSet;
    const entries = [copy, used, flowOf({ timeoutSeconds: 3_600 })];
    expect(entries.map((entry) => short.hasExtension(flowOf(), entry))).toEqual([
      true,
      false,
      false,
    ]);
  });

  it('do not look like a recent packet', () => {
    expect(short.idleMs(copy, true)).toBe(100_000);
  });
});

describe('K14 holds of offloaded flows', () => {
  it('K14 holds: an offloaded TCP flow is established, whatever state is left in the cell', () => {
    expect(timeouts.timeoutSeconds(offloaded(6))).toBe(applierDefaults.tcpEstablishedSeconds);
    expect(timeouts.rearmedSeconds(offloaded(6))).toBe(applierDefaults.tcpEstablishedSeconds);
    const closing = flowOf({ state: 7, status: established | OFFLOAD, timeoutSeconds: 5 });
    expect(timeouts.timeoutSeconds(closing)).toBe(applierDefaults.extensionSeconds);
    expect(timeouts.rearmedSeconds(closing)).toBe(1);
  });

  it('K14 holds: another one is kept for the hold alone, and then as long as the kernel keeps a stream', () => {
    // A row may have the timeout of before the flowtable, or the day that a flowtable gives.
    const rows = [0, 86_400].map((timeoutSeconds) =>
      flowOf({ protocol: 17, status: established | OFFLOAD, timeoutSeconds }),
    );
    for (const flow of [offloaded(17), ...rows]) {
      expect(timeouts.timeoutSeconds(flow)).toBe(applierDefaults.extensionSeconds);
      expect(timeouts.rearmedSeconds(flow)).toBe(applierDefaults.udpStreamSeconds);
    }
  });

  it('K14 holds: an entry without a timeout is neither due, held nor moved', () => {
    const row = flowOf({ protocol: 17, timeoutSeconds: 30 });
    const entry = offloaded(17);
    for (entry.timeoutSeconds of [0, 600, 77_777]) {
      expect(timeouts.isDue(row, entry)).toBe(false);
      expect(timeouts.hasExtension(row, entry)).toBe(false);
      expect(timeouts.hasMoved(row, entry)).toBe(false);
    }
  });
});
