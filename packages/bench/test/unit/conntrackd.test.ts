import { describe, expect, it } from 'vitest';
import { conntrackdConfig } from '../../src/lab/conntrackd-config.ts';
import { parseCache, parseCreated } from '../../src/load/conntrackd-output.ts';

const setting = {
  disableExternalCache: true,
  address: '10.77.0.1',
  peer: '10.77.0.2',
  directory: '/somewhere',
} as const;

describe('the configuration of conntrackd', () => {
  it('names the one peer of FT-FW, and has every brace closed', () => {
    const text = conntrackdConfig(setting);
    expect(text).toMatch(/Mode FTFW \{\n {4}ResendQueueSize \d+\n {4}DisableExternalCache on\n/);
    expect(text).toMatch(
      /UDP \{\n {4}IPv4_address 10\.77\.0\.1\n {4}IPv4_Destination_Address 10\.77\.0\.2\n/,
    );
    expect(text.match(/\{/g)).toHaveLength(text.match(/\}/g)!.length);
  });

  it('leaves the external cache on when it is asked to', () => {
    const text = conntrackdConfig({ ...setting, disableExternalCache: false });
    expect(text).toContain('DisableExternalCache off');
  });
});

describe('what conntrackd prints', () => {
  it('lists the flows of a cache, of which only the answered ones of the load count', () => {
    const text = [
      'tcp      6 ESTABLISHED src=10.50.0.1 dst=192.168.1.3 sport=20005 dport=10001 src=192.168.1.3 dst=10.50.0.1 sport=10001 dport=20005 [ASSURED] [active since 2s]',
      'udp      17 src=10.50.0.0 dst=192.168.1.3 sport=20001 dport=10000 [UNREPLIED] src=192.168.1.3 dst=10.50.0.0 sport=10000 dport=20001 [active since 2s]',
      'udp      17 src=192.168.0.3 dst=192.168.1.3 sport=20001 dport=53 src=192.168.1.3 dst=192.168.0.3 sport=53 dport=20001',
    ].join('\n');
    const found = parseCache(text);
    expect(found.size).toBe(1);
    expect(found.has(32_768 + 5)).toBe(true);
  });

  it('counts the created entries of the external cache, not of the internal one', () => {
    const cache = (name: string, created: number): string =>
      `cache ${name}:\ncurrent active connections:\t 1\nconnections created:\t\t ${created}\tfailed:\t 0\n\n`;
    expect(parseCreated(cache('internal', 3) + cache('external', 70))).toBe(70);
    expect(() => parseCreated(cache('internal', 3))).toThrow('no external cache');
  });
});
