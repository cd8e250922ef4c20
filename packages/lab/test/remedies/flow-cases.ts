import { rmSync } from 'node:fs';
import { expect, vi } from 'vitest';
import { firewallAddresses, plan, waitFor } from '../../src/index.ts';
import { SESSIONS } from './init-and-join.ts';
import { outputOf } from './operator.ts';
import type { Operators, RemedyCase } from './operators.ts';

const steering = ['steering.outside: [eth0]', 'steering.inside: [eth1]'];

function setOnAll(site: Operators, lines: readonly string[], command: string): Promise<void> {
  return site.onEach((firewall) => {
    for (const line of lines) firewall.set(line);
    return firewall.type(command);
  });
}

function limitCase(code: string, limit: number): RemedyCase {
  return {
    name: code,
    cause: ({ fw1 }) => fw1.type(`raftwall flows limit ${limit}`).then(() => fw1.problem(code)),
    remedy: /Raise the limit with `(.+? COUNT)`/,
    apply: ({ fw3 }, command) => fw3.type(command.replace('COUNT', '100000')),
  };
}

/** @param wrong A line of capture.filter that excludes the sessions. @param right The lines after the advice. */
function filterCase(wrong: string, advice: string, ...right: readonly string[]): RemedyCase {
  const inFilter = (line: string): string => `capture.filter.${line}`;
  return {
    name: `coverage.flows with ${wrong}`,
    cause: async (site) => {
      await setOnAll(site, [inFilter(wrong)], 'systemctl reload raftwalld');
      return await site.fw3.finding('coverage.flows');
    },
    remedy: new RegExp(`${advice}.* on every firewall, and run \`(.+?)\``),
    apply: (site, reload) => setOnAll(site, right.map(inFilter), reload),
  };
}

function openSession({ cluster }: Operators, seconds: number): Promise<string> {
  const script = `exec 3<>/dev/tcp/${plan.hostB}/${plan.echoPort}`;
  return cluster.topology.hostA.exec('timeout', [`${seconds}`, 'bash', '-c', script]);
}

/** The replies pass fw3, until the remedy has shown its effect. */
function asymmetryCase(code: string, provoke: (site: Operators) => Promise<unknown>): RemedyCase {
  const route = `${plan.virtualRight} via ${firewallAddresses(3).right}`;
  return {
    name: code,
    cause: async (site) => {
      if ((await site.fw3.client.status()).routed) {
        await setOnAll(site, ['replication.asymmetric: false'], 'systemctl restart raftwalld');
        await site.expectHealthy();
      }
      await site.cluster.topology.hostB.ip([`route add ${route}`]);
      return await waitFor(
        `fw3 reports ${code}`,
        async () => {
          await provoke(site);
          const { health } = await site.fw3.client.status();
          return health?.problems.find((it) => it.code === code)?.remedy ?? null;
        },
        { intervalMs: 3_200 },
      );
    },
    remedy: /Set `(replication.+?)` and run `(.+?)` on every firewall, one at a time/,
    apply: async (site, line, restart) => {
      await setOnAll(site, [line], restart);
      await site.expectHealthy();
      await openSession(site, 10);
      await site.cluster.topology.hostB.ip([`route del ${route}`]);
    },
  };
}

const secondAddressOfB = '192.168.1.4';
/** The routing daemon of fw3 has chosen another way to host B. */
const ownWay = `${plan.hostB} via ${secondAddressOfB} proto bird`;

const sharedSnat = `POSTROUTING -t nat -s 192.168.0.0/28 -j SNAT --to ${plan.virtualRight}`;

/** The replicated table and its filter. */
export const tableCases: readonly RemedyCase[] = [
  limitCase('table-nearly-full', SESSIONS + 5),
  limitCase('table-full', SESSIONS),
  filterCase(
    'ignoreProtocols: [tcp]',
    'Remove it from capture.filter.ignoreProtocols',
    'ignoreProtocols: []',
  ),
  filterCase(
    'ignoreAddresses: [192.168.1.96/28]',
    'move it to capture.filter.ignoreEndpoints',
    'ignoreAddresses: []',
    'ignoreEndpoints: [192.168.1.96/28]',
  ),
  filterCase(`ignoreEndpoints: [${plan.hostB}/32]`, 'remove the prefix', 'ignoreEndpoints: []'),
  filterCase(
    'addresses: [192.0.2.0/24]',
    'Add its prefix',
    'addresses: [192.0.2.0/24, 192.168.0.0/24]',
  ),
  filterCase('zones: [7]', 'Add the zone', 'zones: [7, 0]'),
  {
    name: 'sessions-unproven',
    cause: async ({ cluster, fw3 }) => {
      await cluster.topology.hostB.ip([`address add ${secondAddressOfB}/24 dev eth0`]);
      await fw3.type(`ip route add ${ownWay}`);
      return await fw3.problem('sessions-unproven');
    },
    remedy: /run `(raftwall drill)` on the MASTER/,
    apply: async (site, drill) => {
      await site.fw1.type(`${drill} fw3`);
      await site.expectHealthy();
      await site.fw3.type(`ip route del ${ownWay}`);
    },
  },
  {
    name: 'tables-differ',
    cause: async (site) => {
      const { fw3 } = site;
      vi.stubEnv('RAFTWALL_FAULTS', fw3.path('faults.json'));
      await fw3.type('systemctl restart raftwalld');
      vi.stubEnv('RAFTWALL_FAULTS', undefined);
      await site.expectHealthy();
      fw3.write('faults.json', JSON.stringify({ forgetFlows: 3 }));
      const remedy = await fw3.problem('tables-differ');
      rmSync(fw3.path('faults.json'));
      return remedy;
    },
    remedy: /run `(raftwall verify --.+?)`/,
    apply: ({ fw3 }, repair) => fw3.type(repair).catch(outputOf),
  },
];

/** Flows that pass several firewalls. Each case leaves `replication.asymmetric` set. */
export const routedCases: readonly RemedyCase[] = [
  asymmetryCase('asymmetric-connections', ({ fw3 }) => fw3.type('raftwall -R')),
  asymmetryCase('asymmetric-traffic', (site) => expect(openSession(site, 2)).rejects.toThrow()),
  {
    name: 'nat-ports-overlap',
    cause: async (site) => {
      await site.onEach((it) => it.type(`iptables -R ${sharedSnat.replace(' ', ' 1 ')}`));
      return await site.fw3.finding('members.nat-ports');
    },
    remedy: /load the output of `(.+)` with `(nft -f)`, and remove/,
    apply: async (site, print, load) => {
      const command = print
        .replace('INTERFACE', 'eth0')
        .replace('ADDRESS', plan.virtualRight)
        .replace('PREFIX', '192.168.0.0/28');
      await site.onEach(async (it) => {
        it.write('nat.nft', await it.type(command));
        await it.type(`${load} ${it.path('nat.nft')}`, `iptables -D ${sharedSnat}`);
      });
      await openSession(site, 10);
    },
  },
  {
    name: 'steering-incomplete',
    cause: async ({ fw3 }) => {
      for (const line of steering) fw3.set(line);
      await fw3.type('systemctl restart raftwalld');
      return await fw3.problem('steering-incomplete');
    },
    remedy: /add it to the file and run `(.+?)` on every firewall/,
    apply: (site, restart) =>
      setOnAll(site, [...steering, 'replication.asymmetric: false'], restart),
  },
  {
    name: 'steering-path-down',
    cause: async ({ fw1, fw3 }) => {
      await fw3.type(
        'nft table netdev cut { chain in { type filter hook ingress device eth0 priority filter - 2000; ether type 0x88b5 drop; }; }',
      );
      return await fw1.problem('steering-path-down');
    },
    remedy: /replace steering by `(.+?)`/,
    apply: async (site, line) => {
      await site.onEach(async (it) => it.editConfig((config) => config.delete('steering')));
      await setOnAll(site, [line], 'systemctl restart raftwalld');
      await site.fw3.type('nft delete table netdev cut');
    },
  },
];
