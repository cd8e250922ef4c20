import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, vi } from 'vitest';
import { type Firewall, plan } from '../../src/index.ts';

export const managed = { sections: { rules: { managed: true } } };

/** The test case for nftables. @param mark a comment by which a test knows the version */
export function ruleset(
  mark: string,
  { first = '', input = '', listed = '10.8.0.0/24' } = {},
): string {
  return `#!/usr/sbin/nft -f
flush ruleset
table inet fw {
  set banned { type ipv4_addr; flags interval, timeout; auto-merge; elements = { ${listed} }; }
  chain forward {
    type filter hook forward priority filter; policy drop;
    ${first}
    ip saddr @banned drop
    ct state established,related accept comment "${mark}"
    iifname "eth1" tcp flags & (fin | syn | rst | ack) == syn accept
    iifname "eth1" udp dport 7999 accept
  }
  chain input {
    type filter hook input priority filter;
    ip daddr ${plan.virtualRight} ct state invalid drop; ${input}
  }
  chain postrouting {
    type nat hook postrouting priority srcnat;
    ip saddr ${plan.hostA} snat ip to ${plan.virtualRight}
  }
}
`;
}

export function apply(firewall: Firewall, text: string, ...options: string[]): Promise<string> {
  return rules(firewall, 'apply', siteFile(firewall, text), ...options);
}

export function diff(firewall: Firewall, text: string, ...options: string[]): Promise<string> {
  return rules(firewall, 'diff', siteFile(firewall, text), ...options);
}

export function rules({ raftwall }: Firewall, ...words: string[]): Promise<string> {
  return raftwall.command(['rules', ...words]);
}

function siteFile({ directory }: Firewall, text: string): string {
  const file = join(directory, 'site.nft');
  writeFileSync(file, text);
  return file;
}

export function writeInclude({ directory }: Firewall, name: string, text: string): void {
  mkdirSync(join(directory, 'run/rules.d'), { recursive: true });
  writeFileSync(join(directory, 'run/rules.d', name), text);
}

export function nft({ namespace }: Firewall, command: string): Promise<string> {
  return namespace.exec('nft', [command]);
}

/** The versions of `ruleset` that each kernel has. */
export function marksOf(firewalls: readonly Firewall[]): Promise<string[]> {
  const markOf = async (firewall: Firewall): Promise<string> => {
    const marks = (await nft(firewall, 'list ruleset')).matchAll(/accept comment "(.*)"/g);
    return [...marks].map(([, it]) => it).join();
  };
  return Promise.all(firewalls.map(markOf));
}

export async function expectRules(firewalls: readonly Firewall[], mark: string): Promise<void> {
  await expect
    .poll(() => marksOf(firewalls), { timeout: 30_000, interval: 200 })
    .toEqual(firewalls.map(() => mark));
}

export async function expectHealthy(firewalls: readonly Firewall[]): Promise<void> {
  const healthy = { ready: true, health: { sessionsSafe: true, problems: [] } };
  for (const { raftwall } of firewalls)
    await vi.waitFor(async () => expect(await raftwall.status()).toMatchObject(healthy), {
      timeout: 40_000,
      interval: 250,
    });
}
