import { setFlagsFromString } from 'node:v8';
import { ConntrackEntry } from '@raftwall/netlink';
import { expect, it } from 'vitest';
import { FlowRecord } from '../../src/record/flow-record.ts';

setFlagsFromString('--allow-natives-syntax');
const haveSameLayout = new Function('left', 'right', 'return %HaveSameMap(left, right)');

it.each([FlowRecord, ConntrackEntry])(
  'a high port does not change the layout of %o, which would discard compiled code',
  (Cell) => {
    const [low, high] = [new Cell(), new Cell()];
    high.originalL4 = high.replyL4 = 0xffff_ffff;
    expect(haveSameLayout(low, high)).toBe(true);
  },
);
