import { spawnSync } from 'node:child_process';
import { rmSync } from 'node:fs';
import { LoneFirewall } from './lone-firewall.ts';

export const site = (objects, rules = '') => `flush ruleset
table inet fw {
${objects}
  chain forward {
    type filter hook forward priority filter;
    ${rules}
  }
}
`;
export const unconfirmed = ['--confirm-within', '1h'];

export async function firewallWith(text) {
  const firewall = await LoneFirewall.start(site(''));
  await firewall.namespace.ip(['link add vlan20 type bridge']);
  await firewall.apply(text, '--yes');
  return firewall;
}

/** Sets that stay in the kernel are listed first, so the order of the objects does not count. */
export async function listing(firewall) {
  const text = await firewall.namespace.exec('nft', ['--stateless', 'list ruleset']);
  return text
    .split(/\n(?=\t?\w|\})/)
    .map((it) => it.trim())
    .sort();
}

export const elementsOf = async (firewall, set) =>
  /elements = \{ (.*?) \}\n/s
    .exec(await firewall.namespace.exec('nft', ['--stateless', `list ${set}`]))?.[1]
    .split(/,\s+/)
    .sort() ?? [];

/** An nft that runs this line of shell first. */
export function interpose(firewall, line) {
  const real = spawnSync('sh', ['-c', 'PATH=$PATH:/usr/sbin command -v nft'], {
    encoding: 'utf8',
  }).stdout.trim();
  const file = firewall.write(
    'bin/nft',
    `#!/bin/sh\nreal=${real}\n${line}\nexec $real "$@"\n`,
    0o755,
  );
  return () => rmSync(file);
}
