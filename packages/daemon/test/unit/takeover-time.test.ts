import { applierDefaults } from '@raftwall/replicator';
import { expect, it } from 'vitest';
import { parseConfig } from '../../src/config/config-file.ts';
import { adminOptions, replicatorOptions, witnessOptions } from '../../src/part-options.ts';

/** Options that depend on how often keepalived adverts. */
function optionsAt(advertIntervalMs: number | null) {
  const advert = advertIntervalMs === null ? '' : `, advertIntervalMs: ${advertIntervalMs}`;
  const { config } = parseConfig(`
cluster: { name: edge, members: [{ id: fw1, address: "10.77.0.1:7650" }], virtualAddresses: ["192.168.0.100"] }
node: { id: fw1 }
peers: { insecure: true }
vrrp: { instance: { group: G1 }${advert} }
`);
  const { handoverMs, leaveMs } = witnessOptions(config, '0').activity;
  const timeouts = { ...applierDefaults, shortestSeconds: 30 };
  const { destroyHoldMs } = replicatorOptions(config, timeouts, 'boot', '0').capture;
  return {
    destroyHoldMs,
    handoverMs,
    leaveMs,
    transferTimeoutMs: adminOptions(() => config).transferTimeoutMs,
  };
}

it.each([300, 1_000, 2_000, null])(
  'V4 A5 a planned move outlasts the master-down interval: adverts every %s ms',
  (advertIntervalMs) => {
    const { handoverMs, leaveMs, transferTimeoutMs } = optionsAt(advertIntervalMs);
    const masterDownMs = 4 * (advertIntervalMs ?? 1_000);
    expect(handoverMs).toBeGreaterThan(masterDownMs);
    expect(leaveMs).toBeGreaterThan(masterDownMs);
    expect(transferTimeoutMs).toBeGreaterThan(handoverMs);
  },
);

it('K6 deletes are held back for three adverts, and no less than is written', () => {
  const heldMs = [null, 300, 2_000].map((advertMs) => optionsAt(advertMs).destroyHoldMs);
  expect(heldMs).toEqual([1_000, 1_000, 6_000]);
});

it('V4 a node that leaves does not wait for ever, however rare the adverts are', () => {
  expect(optionsAt(60_000).leaveMs).toBeLessThan(30_000);
});
