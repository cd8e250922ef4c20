import { plan } from '../../src/index.ts';
import type { RemedyCase } from './operators.ts';

const APPLY = 'raftwall config apply';

function apply(firewall, command, text) {
  firewall.write('settings.yaml', text);
  return firewall.type(`${command} ${firewall.path('settings.yaml')}`);
}

const setsOf = (...names) => `sets: [${names.map((it) => `{ nft: inet ${it} s }`)}]`;
const declare = (table, verdict) =>
  `nft table inet ${table} { set s { type ipv4_addr; }; chain c { type filter hook forward priority 0; ip saddr @s ${verdict}; }; }`;

function setCase(name, verdict, ...tables): RemedyCase {
  return {
    name,
    cause: async ({ all, fw1 }) => {
      for (const it of all) await it.type(declare(tables[0], verdict));
      await fw1.type(`nft add element inet ${tables[0]} s { 192.0.2.1 }`);
      return await fw1.problem(name);
    },
    remedy: /Add the set to `sets` with `(.+?)`/,
    apply: ({ fw2 }, command) => apply(fw2, command, setsOf(...tables)),
  };
}

/** The last one returns to the files. */
export const settingsCases: readonly RemedyCase[] = [
  setCase('sets-differ', 'accept', 'paid'),
  setCase('blocklists-differ', 'drop', 'banned', 'paid'),
  {
    name: 'set-missing',
    cause: ({ fw3 }) =>
      fw3.type('nft delete table inet paid').then(() => fw3.problem('set-missing')),
    remedy: /Create the set on this firewall/,
    apply: ({ fw3 }) => fw3.type(declare('paid', 'accept')),
  },
  {
    name: 'settings-not-applied',
    cause: async ({ fw1, fw3 }) => {
      await fw3.type('systemctl stop raftwalld');
      await fw1.problem('member-unreachable');
      // Only the file of fw3 shows that this is a member's address.
      await apply(
        fw1,
        APPLY,
        `cluster: { virtualAddresses: [${plan.virtualRight}, ${plan.virtualLeft}, 10.77.0.3] }`,
      );
      await fw3.type('systemctl start raftwalld');
      return await fw1.problem('settings-not-applied');
    },
    remedy: /or undo the change with `(.+?)`/,
    apply: ({ fw3 }, command) => fw3.type(command),
  },
  {
    name: 'settings-differ',
    cause: async ({ fw1, fw3 }) => {
      fw3.set('capture.filter.zones: [0]');
      await fw3.type('systemctl reload raftwalld');
      return await fw1.problem('settings-differ');
    },
    remedy: /For a cluster setting, `(.+?)`/,
    apply: async (site, command) => {
      await apply(site.fw2, command, 'capture: { filter: {} }');
      await site.expectHealthy();
      site.fw3.set('capture.filter.zones: []');
      await site.fw3.type('systemctl reload raftwalld', 'raftwall config rollback 0');
      for (const it of site.all)
        await it.type('nft delete table inet paid', 'nft delete table inet banned');
    },
  },
];
