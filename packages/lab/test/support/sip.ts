import { plan } from '../../src/index.ts';

/** An INVITE of host A to host B that wants its media at this port (RFC 3261, RFC 8866). */
export function invite(sequence: number, mediaPort: number): string {
  const media = [
    'v=0',
    `o=a ${sequence} ${sequence} IN IP4 ${plan.hostA}`,
    's=-',
    `c=IN IP4 ${plan.hostA}`,
    't=0 0',
    `m=audio ${mediaPort} RTP/AVP 0`,
    '',
  ].join('\r\n');
  return [
    `INVITE sip:b@${plan.hostB} SIP/2.0`,
    `Via: SIP/2.0/UDP ${plan.hostA}:5060;branch=z9hG4bK${sequence}`,
    'Max-Forwards: 70',
    `From: <sip:a@${plan.hostA}>;tag=a1`,
    `To: <sip:b@${plan.hostB}>`,
    'Call-ID: lab',
    `CSeq: ${sequence} INVITE`,
    `Contact: <sip:a@${plan.hostA}:5060>`,
    'Content-Type: application/sdp',
    `Content-Length: ${media.length}`,
    '',
    media,
  ].join('\r\n');
}

/** Where the sender of an INVITE wants its media, as its receiver reads it. */
export function mediaOf(message: string): { readonly address: string; readonly port: number } {
  const address = /^c=IN IP4 (\S+)/m.exec(message)?.[1];
  const port = /^m=audio (\d+)/m.exec(message)?.[1];
  return { address: address ?? '', port: Number(port) };
}

/** "It rings here", with the headers of the INVITE that it answers. */
export function ringing(request: string): string {
  return answer('180 Ringing', request, /^(Via|From|To|Call-ID|CSeq):/);
}

/** The registrar grants the contact and the time that a REGISTER asks for. */
export function registered(request: string): string {
  return answer('200 OK', request, /^(Via|From|To|Call-ID|CSeq|Contact|Expires):/);
}

/** A request without a body. `from` and `to` are each an address with a port. */
export function request(method: string, from: string, to: string, sequence: number): string {
  return message([
    `${method} sip:${to} SIP/2.0`,
    `Via: SIP/2.0/UDP ${from};branch=z9hG4bK${sequence}`,
    ...['From: <sip:a@example.org>;tag=a1', 'To: <sip:a@example.org>', 'Call-ID: lab'],
    ...[`CSeq: ${sequence} ${method}`, `Contact: <sip:a@${from}>`, 'Expires: 1800'],
  ]);
}

function answer(status: string, request: string, kept: RegExp): string {
  return message([`SIP/2.0 ${status}`, ...request.split('\r\n').filter((it) => kept.test(it))]);
}

function message(lines: readonly string[]): string {
  return [...lines, 'Content-Length: 0', '', ''].join('\r\n');
}
