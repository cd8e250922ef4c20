import { expect, it } from 'vitest';
import { applierDefaults } from '../../src/options.ts';
import { Hold } from '../../src/path/hold.ts';
import { ForwardedFlows } from '../../src/table/relay/forwarded-flows.ts';
import { flowOf } from '../support/flows.ts';

const TIME_WAIT = 7;
const use = (natPort: number, spec = {}) => flowOf({ natTo: '192.168.1.100', natPort, ...spec });

/** @returns whether the entry is ahead of its row, and whether it is reported */
function inspect(row, entry, isOwnedElsewhere = false) {
  let isShared = false;
  const flows = new ForwardedFlows({
    applier: { hold: new Hold(applierDefaults) },
    path: {
      share: () => {
        isShared = true;
      },
    },
    steering: () => ({ isOwnedElsewhere: () => isOwnedElsewhere }),
  });
  return [flows.inspect(0, row, entry), isShared];
}

it("a standby's last UDP packet is reported although the row has more time left", () => {
  const udp = (timeoutSeconds: number) => flowOf({ protocol: 17, timeoutSeconds });
  expect(inspect(udp(120), udp(60))).toEqual([true, true]);
});

it('a closed entry beside an open row is replaced', () => {
  expect(inspect(use(5_000), use(5_000, { state: TIME_WAIT }))).toEqual([false, false]);
});

it("an entry with another NAT port is the tuple's next connection, except on a former owner", () => {
  expect(inspect(use(5_000), use(5_001))).toEqual([true, true]);
  expect(inspect(use(5_000), use(5_001), true)).toEqual([false, false]);
});
