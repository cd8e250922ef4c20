import { execFileSync } from 'node:child_process';
import type { Profile } from '../../src/health/compare/profile.ts';

const dist = new URL('../../dist/', import.meta.url);
const program = `
import { RulesetWatch } from '${dist}rules/ruleset-watch.js';
import { FirewallProfile } from '${dist}health/compare/firewall-profile.js';
import { Normalizer } from '${dist}health/compare/normalizer.js';
const profile = new FirewallProfile({ ruleset: new RulesetWatch(), vrrp: { vips: () => null } }, () => {});
const needs = { links: [], needsProtocols: true };
await profile.check(new Normalizer({ addresses: [], ignore: [] }), true, needs);
process.stdout.write(JSON.stringify(profile.current), () => process.exit());`;

/** The profile of a new network namespace. @param prelude JavaScript that runs there after the script */
export function profileAfter(script: string, prelude = ''): Profile {
  const shell = ['sh', '-efc', `${script}\nexec "$0" --input-type=module`, process.execPath];
  const options = { input: prelude + program, encoding: 'utf8' } as const;
  return JSON.parse(execFileSync('unshare', ['--net', '--mount', ...shell], options));
}
