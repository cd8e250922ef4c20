// How a node without data finds its place: it asks every listed member, and decides by their answers.
import { splitZone } from '../config/ip.ts';
import { zoneOfPeer } from '../config/listen-address.ts';
import type { Endpoint } from '../config/net-fields.ts';
import type { DaemonConfig } from '../config/options.ts';
import { messageOf } from '../runtime/failure-text.ts';
import {
  ask,
  type BlankNode,
  type Contact,
  type MemberNode,
  WrongSecretError,
} from './exchange.ts';

/** A listed node that has not answered, or has not proved the secret. */
interface SilentNode {
  readonly kind: 'silent' | 'wrong-secret';
  readonly id: string;
  readonly cause: string;
}

export type ListedNode = BlankNode | MemberNode | SilentNode;

/** What a blank node does next. */
export type FormationStep =
  | { readonly kind: 'form' }
  | { readonly kind: 'join'; readonly member: MemberNode; readonly isOnlyMember: boolean }
  /** `wrong-secret` waits too, because it may be the other node that has the wrong one. */
  | {
      readonly kind: 'wait' | 'wrong-secret' | 'conflict';
      readonly reason: string;
      readonly waitingFor: readonly string[];
    };

/** This node as the others see it. */
export function blankNodeOf({ cluster, node, kernel }: DaemonConfig, runId: string): BlankNode {
  // The interface of a link-local address has another name on each machine.
  const members = cluster.members.map(
    ({ id, address }) => `${id} ${splitZone(address.host).address} ${address.port}`,
  );
  return {
    kind: 'blank',
    id: node.id,
    runId,
    mayForm: !node.witness && !node.join,
    isTrial: !kernel.apply,
    members: members.toSorted().join(),
  };
}

/** The address of a member in the file; undefined if it is not listed. */
export function listedAddress(
  { cluster }: Pick<DaemonConfig, 'cluster'>,
  id: string,
): Endpoint | undefined {
  return cluster.members.find((it) => it.id === id)?.address;
}

/** Where this machine reaches another node. */
export function placeOf(
  config: DaemonConfig,
  id: string,
  { host, port }: Endpoint,
): Pick<Contact, 'host' | 'port'> {
  const { address, zone } = splitZone(host);
  return { host: zone === null ? address : `${address}%${zoneOfPeer(config, id) ?? zone}`, port };
}

/** The secret authenticates the other end, so its certificate does not count. */
export function contactBySecret(
  config: DaemonConfig,
  { id, address }: { readonly id: string; readonly address: Endpoint },
  key: Buffer,
): Contact {
  return { ...placeOf(config, id, address), tls: { rejectUnauthorized: false }, key };
}

/** Asks the other listed nodes. It changes nothing, and never rejects. */
export function askListedNodes(config: DaemonConfig, key: Buffer): Promise<readonly ListedNode[]> {
  const own = { id: config.node.id, address: listedAddress(config, config.node.id)!.text };
  const others = config.cluster.members.filter(({ id }) => id !== own.id);
  return Promise.all(
    others.map(async (listed): Promise<ListedNode> => {
      const { id, address } = listed;
      try {
        const answer = await ask(contactBySecret(config, listed, key), 'hello', own);
        if (answer.id !== id) throw new Error(`${answer.id} answers there`);
        return answer;
      } catch (error) {
        const kind = error instanceof WrongSecretError ? 'wrong-secret' : 'silent';
        return { kind, id, cause: `${id} at ${address.text}: ${causeOf(error)}` };
      }
    }),
  );
}

function causeOf(error: unknown): string {
  const { code = '' } = error as NodeJS.ErrnoException;
  if (code === 'ECONNREFUSED') return 'connection refused';
  return /^E(HOST|NET)UNREACH$/.test(code) ? 'no route' : messageOf(error).replace(/\s+/g, ' ');
}

/** A silent node may have a cluster. So only a member with a quorum is joined before all have answered. */
export function formationStepOf(own: BlankNode, others: readonly ListedNode[]): FormationStep {
  const members = others.filter((it) => it.kind === 'member');
  const silent = others.filter((it) => 'cause' in it);
  const conflict = members.find((it) => it.conflict !== null)?.conflict;
  if (conflict) return { kind: 'conflict', reason: conflict, waitingFor: [] };
  const leading = members.find(({ hasQuorum }) => hasQuorum);
  if (leading) return { kind: 'join', member: leading, isOnlyMember: false };
  if (silent.length > 0) {
    const isWrong = members.length === 0 && silent.some(({ kind }) => kind === 'wrong-secret');
    return {
      kind: isWrong ? 'wrong-secret' : 'wait',
      reason: silent.map(({ cause }) => `${cause}.`).join(' '),
      waitingFor: silent.map(({ id }) => id),
    };
  }
  if (members.length > 1) return waitFor(members, 'The cluster has no quorum.');
  if (members[0]) return { kind: 'join', member: members[0], isOnlyMember: true };
  return formingStep(
    own,
    others.filter((it) => it.kind === 'blank'),
  );
}

/** Nodes with the same list choose the same founder, so at most one of them forms a cluster. */
function formingStep(own: BlankNode, others: readonly BlankNode[]): FormationStep {
  const differing = others.filter(({ members }) => members !== own.members);
  if (differing.length > 0) return waitFor(differing, 'cluster.members is different there.');
  const firewalls = [own, ...others].filter(({ mayForm }) => mayForm);
  const [founder] = firewalls.toSorted((a, b) => (a.id < b.id ? -1 : 1));
  if (founder === undefined)
    return waitFor(
      others,
      'Every listed member has node.witness or node.join, so none forms the cluster.',
    );
  if (firewalls.some(({ isTrial }) => isTrial !== founder.isTrial))
    return waitFor(others, 'Only some of the firewalls were set up with --trial.');
  return founder === own ? { kind: 'form' } : waitFor([founder], 'It forms the cluster.');
}

function waitFor(nodes: readonly ListedNode[], reason: string): FormationStep {
  return { kind: 'wait', reason, waitingFor: nodes.map(({ id }) => id) };
}
