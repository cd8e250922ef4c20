import { describe, expect, it, vi } from 'vitest';
import { UdpProbe, udpProbeDefaults } from '../../src/kernel/udp-probe.ts';

const timeout = 30_000;
vi.setConfig({ testTimeout: 60_000 });

/** The kernel answers for all of 127.0.0.0/8; only 127.0.0.1 is an address of an interface. */
const probe = new UdpProbe({ ...udpProbeDefaults, virtualAddresses: ['127.0.0.2'] });

describe('the synthetic flow of a drill', () => {
  it.each([
    ['127.0.0.1', true],
    ['127.0.0.2', false],
  ])(
    'to %s is answered, and whether that is an own address is told: %s',
    async (address, isOwn) => {
      const answers: boolean[] = [];
      const stop = probe.start(address, (own) => void answers.push(own));
      await vi.waitFor(() => expect(answers.length).toBeGreaterThanOrEqual(3), { timeout });
      stop?.();
      expect(new Set(answers)).toEqual(new Set([isOwn]));
      const count = answers.length;
      const again = probe.start(address, () => undefined);
      await new Promise((resolve) => setImmediate(resolve));
      again?.();
      expect(answers).toHaveLength(count);
    },
  );

  it('cannot be sent where this node has no address of its own', () => {
    expect(probe.start('203.0.113.7', () => undefined)).toBeNull();
    expect(probe.start('no address', () => undefined)).toBeNull();
  });
});
