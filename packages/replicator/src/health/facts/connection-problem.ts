import type { ConnectionFailure, PeerContact } from 'raft-ts';
import { canonicalIp, splitZone } from '../../base/address.ts';
import type { Problem } from '../../views/health.ts';
import { type HealthCode, problem } from '../registry/problems.ts';
import { noDowngrade, upgradeSteps } from '../registry/shared-remedies.ts';
import { plainText } from '../report.ts';

/** Why this node cannot exchange messages with a member. */
export interface ConnectionProblem {
  /** A few words, without addresses or names: `/readyz` shows them without a token. */
  readonly error: string;
  readonly problem: Problem;
}

interface Peer {
  readonly id: string;
  readonly address: string;
  readonly reachable: boolean;
}

const networkErrors: Readonly<Record<string, string>> = {
  ECONNREFUSED: 'connection refused',
  EHOSTUNREACH: 'no route to host',
  ENETUNREACH: 'network unreachable',
  ENOTFOUND: 'its name does not resolve',
  EAI_AGAIN: 'its name does not resolve',
};

/** @param contact null where the transport gives no details */
export function connectionProblem(
  peer: Peer,
  contact: PeerContact | null,
): ConnectionProblem | null {
  const { id, address, reachable } = peer;
  const found = (
    code: HealthCode,
    error: string,
    text: string,
    reason?: string,
  ): ConnectionProblem => ({
    error,
    problem: problem(code, id, text, { reason }),
  });
  if (contact?.isOutboundOnly) {
    const text = `${id} accepts connections from this node, but does not connect to it.`;
    return found('member-one-way', 'it does not connect to this node', text);
  }
  if (reachable) return null;
  const { failure = null, inboundHost = null } = contact ?? {};
  if (failure?.reason === 'feature-level') {
    const way = failure.message.includes(noDowngrade) ? noDowngrade : upgradeSteps;
    // A release that is refused in the handshake has sent no version.
    const release = / runs ([\d.]+),/.exec(failure.message)?.[1] ?? 'another release';
    const text = `${id} runs ${release}, which is incompatible with this node: ${way}.`;
    return found('member-refused', `incompatible release (${way})`, text, failure.reason);
  }
  if (failure?.reason === 'clone') {
    const text = `This node is a clone of a running member. ${id} is connected to the original, and refuses this node.`;
    return found('node-cloned', 'it refuses this node as a clone', text);
  }
  const refusal = failure && refusalOf(failure);
  if (failure !== null && refusal !== null) {
    const [code, error] = refusal;
    const detail = code === 'member-certificate-expired' ? '' : ` (${plainText(failure.message)})`;
    return found(
      code,
      error,
      `Cannot connect to ${id} at ${address}: ${error}${detail}.`,
      failure.reason,
    );
  }
  const error = networkError(failure);
  // Its port has accepted the first connection, and the node is too busy to answer.
  const isStarting = failure?.reason === 'silent' && contact?.silentMs === null;
  // A node that has just started connects to this one before it is dialled again.
  const isBlocked =
    failure !== null &&
    failure.reason !== 'closed' &&
    !isStarting &&
    inboundHost !== null &&
    !contact?.hasReturned;
  if (!isBlocked) {
    const text = `${id} is unreachable at ${address}: ${error}.`;
    return found('member-unreachable', error, text, reasonOf(failure));
  }
  if (hasMoved(address, inboundHost)) {
    const text = `${id} connects from ${inboundHost}, but is unreachable at its member address ${address}: ${error}.`;
    return found('member-address-changed', 'it connects from another address', text);
  }
  const text = `${id} connects to this node, but this node cannot connect to ${address}: ${error}.`;
  return found('member-one-way', 'its member port is blocked', text);
}

function refusalOf({ reason, code }: ConnectionFailure): readonly [HealthCode, string] | null {
  switch (reason) {
    case 'timeout':
    case 'silent':
    case 'closed':
    case 'network':
      return null;
    case 'cluster-id':
      return ['cluster-name-mismatch', 'its cluster name differs'];
    case 'certificate':
      return certificateRefusal(code);
    case 'incarnation':
      return ['member-refused', 'a data directory was replaced'];
    case 'not-member':
      return ['member-refused', 'it does not know this node as a member'];
    case 'cluster-generation':
      return [
        'member-refused',
        'the node with the lower generation was removed by force or by a recovery, and must join again',
      ];
    case 'options':
      return ['member-refused', 'its vrrp.groups differ'];
    default:
      return ['member-refused', 'the handshake failed'];
  }
}

function certificateRefusal(code: string): readonly [HealthCode, string] {
  if (code === 'CERT_HAS_EXPIRED')
    return ['member-certificate-expired', 'its certificate has expired'];
  if (code === 'CERT_NOT_YET_VALID') {
    return ['member-certificate-expired', 'its certificate is not valid yet'];
  }
  if (/^UNABLE_TO|SELF_SIGNED|^CERT_SIGNATURE_FAILURE$/.test(code)) {
    return ['member-certificate-untrusted', 'its certificate is from another CA'];
  }
  return ['member-refused', 'the TLS handshake failed'];
}

/** `silent`: no packet comes from that firewall. */
function reasonOf(failure: ConnectionFailure | null): 'silent' | 'refused' | 'closed' | 'other' {
  if (failure?.code === 'ECONNREFUSED') return 'refused';
  if (failure?.reason === 'closed') return 'closed';
  if (failure?.reason !== 'network') return 'silent';
  return ['EHOSTUNREACH', 'ENETUNREACH'].includes(failure.code) ? 'silent' : 'other';
}

function networkError(failure: ConnectionFailure | null): string {
  if (failure === null || failure.reason === 'silent') return 'no answer';
  if (failure.reason === 'timeout') return 'connection timed out';
  if (failure.reason === 'closed') return 'it closed the connection';
  return networkErrors[failure.code] ?? (failure.code || 'connection failed');
}

/** A member address with a host name gives no answer. */
function hasMoved(address: string, from: string): boolean {
  const [known, actual] = [address.replace(/^\[|\]?:\d+$/g, ''), from].map((host) =>
    canonicalIp(splitZone(host).address),
  );
  return known !== null && actual !== null && known !== actual;
}
