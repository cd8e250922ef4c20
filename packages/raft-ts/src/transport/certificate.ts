import type tls from 'node:tls';
import type { NodeId } from '../core/types.ts';

/** Whether a certificate names this member: by its common name, or an alternative DNS name (RFC 5280, 4.2.1.6). */
export function isCertificateOf(certificate: tls.PeerCertificate, id: NodeId): boolean {
  const alternative = (certificate.subjectaltname ?? '').split(', ');
  return certificate.subject?.CN === id || alternative.includes(`DNS:${id}`);
}
