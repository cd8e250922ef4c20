import type { DraftConfig } from './draft.ts';
import type { Faults, KeyPath } from './fault.ts';
import { isLinkLocal, isLoopback, splitZone } from './ip.ts';
import { collide, peerListen } from './listen-address.ts';
import { idsOfThisMachine } from './machine-defaults.ts';
import { type Endpoint, endpointOf } from './net-fields.ts';
import { checkOwnPaths } from './own-paths.ts';
import { reportRepeats } from './repeats.ts';
import { checkReplication } from './replication-options.ts';
import { checkSteering } from './steering-options.ts';
import { bareAddresses, placementText } from './virtual-address.ts';
import { checkVrrp } from './vrrp-checks.ts';

/** Reports what is wrong between keys, as far as the keys themselves could be read. */
export function checkAcrossKeys(draft: DraftConfig, faults: Faults): void {
  checkMembers(draft, faults);
  checkOwnName(draft, faults);
  checkPeers(draft, faults);
  checkApi(draft, faults);
  checkVirtualAddresses(draft, faults);
  checkVrrp(draft, faults);
  if (draft.failover && draft.vrrp)
    faults.add(['failover'], 'cannot be combined with vrrp', 'one of the two sections');
  checkOwnPaths(draft, faults);
  checkReplication(draft.replication, faults);
  checkSteering(draft.steering ?? {}, faults);
  if (draft.steering && draft.kernel?.tcpWindowTracking === 'strict') {
    faults.add(
      ['kernel', 'tcpWindowTracking'],
      'is strict, but steering moves flows between firewalls',
      'liberal',
    );
  } else if (draft.replication?.asymmetric && draft.kernel?.tcpWindowTracking === 'strict') {
    const problem = 'is strict, but with replication.asymmetric a kernel sees only one direction';
    faults.add(['kernel', 'tcpWindowTracking'], problem, 'liberal');
  }
}

function memberAddresses({ cluster }: DraftConfig): readonly {
  readonly key: (string | number)[];
  readonly address: Endpoint | undefined;
}[] {
  return (cluster?.members ?? []).flatMap(({ address, backupAddresses = [] }, index) => [
    { key: ['cluster', 'members', index, 'address'], address },
    ...backupAddresses.map((it, at) => ({
      key: ['cluster', 'members', index, 'backupAddresses', at],
      address: it,
    })),
  ]);
}

function checkMembers(draft: DraftConfig, faults: Faults): void {
  const members = draft.cluster?.members ?? [];
  const at = ['cluster', 'members'];
  const ids = members.map((member) => member.id);
  const all = memberAddresses(draft);
  const addresses = all.map(
    ({ address }) => address && endpointOf(splitZone(address.host).address, address.port).text,
  );
  reportRepeats(ids, (index) => [...at, index, 'id'], faults);
  reportRepeats(addresses, (index) => all[index]!.key, faults);
}

function checkOwnName({ cluster, node, peers }: DraftConfig, faults: Faults): void {
  const ids = cluster?.members?.map((member) => member.id);
  if (node?.id === null) {
    const count = idsOfThisMachine(cluster?.members ?? []).length;
    const cause = `this machine has the address of ${count > 1 ? 'several' : 'none'} of cluster.members`;
    faults.add(['node', 'id'], `is missing, and ${cause}`, 'the id of this member');
    return;
  }
  if (ids === undefined || ids.includes(undefined) || node?.id === undefined) return;
  const mayBeUnlisted = node.join !== false && !peers?.secretFile;
  if (mayBeUnlisted || ids.includes(node.id)) return;
  const unlisted = peers?.secretFile ? '' : '; or node.join: true for a node that joins later';
  faults.add(
    ['node', 'id'],
    `is "${node.id}", which is not among cluster.members`,
    ids.join(', ') + unlisted,
  );
}

function checkPeers({ peers }: DraftConfig, faults: Faults): void {
  const { insecure, tls } = peers ?? {};
  if (insecure === undefined || tls === undefined) return;
  const allowed = 'either insecure: true or tls: { ca: FILE, cert: FILE, key: FILE }';
  if (peers?.secretFile && (insecure || tls?.caKey === null)) {
    const problem = insecure ? 'cannot be combined with insecure: true' : 'needs peers.tls.caKey';
    faults.add(['peers', 'secretFile'], problem, 'secretFile without insecure and tls');
    return;
  }
  if (insecure && tls !== null) faults.add(['peers'], 'has both insecure: true and tls', allowed);
  if (!insecure && tls === null) {
    faults.add(['peers'], 'has neither insecure: true nor tls', allowed);
  }
}

function checkApi(draft: DraftConfig, faults: Faults): void {
  const { api } = draft;
  const listen = api?.listen;
  if (listen === undefined || listen === null) return;
  const peers = peerListen(draft);
  if (peers !== undefined && collide(listen, peers)) {
    const problem = `is ${listen.text}, which is node.listen too (${peers.text})`;
    faults.add(['api', 'listen'], problem, 'another port');
  }
  if (isLoopback(listen.host)) return;
  for (const key of ['tls', 'tokensFile'] as const) {
    if (api?.[key] !== null) continue;
    const problem = `is missing, but api.listen is ${listen.text}, which others can reach`;
    faults.add(['api', key], problem, `api.${key}, or api.listen on 127.0.0.1 or [::1]`);
  }
}

function checkVirtualAddresses(draft: DraftConfig, faults: Faults): void {
  const { cluster, node, api } = draft;
  const placements = cluster?.virtualAddresses;
  if (placements === undefined) return;
  const addresses = bareAddresses(placements);
  const at = ['cluster', 'virtualAddresses'];
  // Only a link-local address can be on several interfaces.
  const entries = placements.map(({ address, device }) =>
    isLinkLocal(address) ? placementText({ address, device, prefixLength: null }) : address,
  );
  reportRepeats(entries, (index) => [...at, index], faults);
  const reportIfVirtual = (
    key: KeyPath,
    endpoint: Endpoint | null | undefined,
    allowed: string,
  ) => {
    if (endpoint == null || !addresses.includes(splitZone(endpoint.host).address)) return;
    faults.add(key, `is ${endpoint.text}, a virtual IP, which moves between nodes`, allowed);
  };
  for (const { key, address } of memberAddresses(draft))
    reportIfVirtual(key, address, "the member's own address");
  // Only one firewall has it: the daemons of the others could not start.
  const own = 'an address of this node, or 0.0.0.0 for all of them';
  reportIfVirtual(['node', 'listen'], node?.listen && peerListen(draft), own);
  reportIfVirtual(['api', 'listen'], api?.listen, own);
}
