import { join } from 'node:path';
import { keepalivedConfig, type PlacedAddress } from '@raftwall/keepalived';
import { type Cluster, firewallAddresses, type Namespace } from '../../src/index.ts';
import { withMachines } from '../support/with-cluster.ts';
import { ARRIVAL_PORTS, type Description } from './description.ts';

/** The firewalls read it at each boot and reload. */
export interface SiteState {
  readonly site: Description;
  vips: readonly string[];
  /** Once the sessions are open, new flows are dropped, except SYNs to `ARRIVAL_PORTS`: a session goes on only if its entry was replicated. */
  admitsNewFlows: boolean;
}

/** Runs `scenario` on the machines of a site in the catalogue. No daemon runs yet. */
export function withDescribedCluster(
  site: Description,
  scenario: (cluster: Cluster, state: SiteState) => Promise<void>,
): Promise<void> {
  const state = { site, vips: site.vips, admitsNewFlows: true };
  const ownSetup = (index: number) => ({
    async boot(namespace: Namespace) {
      await namespace.exec('sh', ['-e'], { input: filled(site.firewall, index) });
      await loadRules(state, { namespace, index });
    },
    keepalivedConf: (directory: string) => keepalivedConf(state, index, directory),
    cluster: { virtualAddresses: site.vips.map((vip) => placed(vip).address), ...site.cluster },
  });
  const options = { firewalls: site.priorities.length, capture: site.capture, ownSetup };
  return withMachines(options, async (cluster) => {
    const { hostA, hostB } = cluster.topology;
    await hostA.exec('sh', ['-e'], { input: site.hostA });
    await hostB.exec('sh', ['-e'], { input: site.hostB });
    if (site.serverHost === 'A') cluster.hosts = { a: hostA, b: hostA };
    await scenario(cluster, state);
  });
}

export async function loadRules({ site, admitsNewFlows }: SiteState, { namespace, index }) {
  const states = `established,related${admitsNewFlows ? ',new' : ''}`;
  const input = `flush ruleset
    table inet site {
      chain forward { type filter hook forward priority filter; policy drop; ct state ${states} accept;
        tcp dport { ${ARRIVAL_PORTS.join(', ')} } tcp flags == syn ct state new accept; }
      ${filled(site.rules, index)}
    }`;
  await namespace.exec('nft', ['-f', '-'], { input });
}

function filled(text: string, index: number): string {
  return text.replaceAll('$N', String(index));
}

function keepalivedConf({ site, vips }: SiteState, index: number, stateDirectory: string): string {
  const text = keepalivedConfig({
    ...{ mode: 'follow', index, advertIntervalMs: 300, firstRouterId: 51 },
    fifo: join(stateDirectory, 'fifo'),
    groups: [
      {
        ...{ kind: 'GROUP', name: 'G1', trackFile: join(stateDirectory, 'ready') },
        ...{ addresses: vips.map(placed), priority: site.priorities[index - 1]! },
      },
    ],
  }).replace(
    /^ +interface (\S+)$/gm,
    (line, device) => `${line}\n${instanceLines(site, index, device)}`,
  );
  // With `dev`, keepalived would put the address beside the virtual MAC's interface.
  return site.instance.includes('use_vmac') ? text.replace(/ dev \S+$/gm, '') : text;
}

function instanceLines({ instance, priorities }: Description, own: number, device: string): string {
  const addressOf = (index: number) =>
    firewallAddresses(index)[device === 'eth1' ? 'left' : 'right'];
  const peers = priorities.map((_, at) => at + 1).filter((index) => index !== own);
  return instance
    .replace('$OWN', addressOf(own))
    .replace('$PEERS', peers.map(addressOf).join('\n'));
}

/** From `ADDRESS/LENGTH dev DEVICE`. */
function placed(vip: string): PlacedAddress {
  const [address = '', prefixLength, , device = ''] = vip.split(/[/ ]/);
  return { address, prefixLength: Number(prefixLength), device };
}
