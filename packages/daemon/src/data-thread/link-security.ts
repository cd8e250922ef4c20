import type { Socket } from 'node:net';
import tls from 'node:tls';
import type { Pem } from 'raft-ts';
import { isCertificateOf } from 'raft-ts/certificate';

type OnSecure = (stream: Socket) => void;

/** Starts mutual TLS 1.3 on open connections, or nothing in a cluster without TLS. Any failure closes the connection. */
export class LinkSecurity {
  readonly #context: tls.SecureContext | null = null;
  /** One for all connections: loading the credentials takes milliseconds. */
  readonly #server: tls.Server | null = null;
  readonly #accepting = new Map<string, OnSecure>();

  constructor(pem: Pem | null) {
    if (pem === null) return;
    const options = { ...pem, minVersion: 'TLSv1.3' } as const;
    this.#context = tls.createSecureContext(options);
    this.#server = tls.createServer({ ...options, requestCert: true, rejectUnauthorized: true });
    this.#server.on('tlsClientError', (_, stream) => stream.destroy());
    this.#server.on('secureConnection', (stream) => {
      const onSecure = this.#accepting.get(endpointsOf(stream));
      if (onSecure === undefined || stream.remotePort === undefined) stream.destroy();
      else onSecure(stream);
    });
  }

  /** The client has a certificate of the CA when `onSecure` is called. Check its name with `speaksFor`. */
  accept(tcp: Socket, onSecure: OnSecure): void {
    if (this.#server === null) {
      onSecure(tcp);
      return;
    }
    const endpoints = endpointsOf(tcp);
    this.#accepting.set(endpoints, onSecure);
    tcp.once('close', () => this.#accepting.delete(endpoints));
    this.#server.emit('connection', tcp);
  }

  connect(tcp: Socket, id: string, onSecure: OnSecure): void {
    if (this.#context === null) {
      onSecure(tcp);
      return;
    }
    const stream = tls.connect({
      socket: tcp,
      secureContext: this.#context,
      rejectUnauthorized: true,
      checkServerIdentity: (_, certificate) =>
        isCertificateOf(certificate, id)
          ? undefined
          : new Error(`the certificate is not for ${id}`),
    });
    stream.on('error', () => stream.destroy());
    stream.once('secureConnect', () => onSecure(stream));
  }

  /** Whether the other end may be this member. */
  speaksFor(stream: Socket, id: string): boolean {
    if (this.#context === null) return true;
    return stream instanceof tls.TLSSocket && isCertificateOf(stream.getPeerCertificate(), id);
  }
}

function endpointsOf({ localAddress, remoteAddress, remotePort }: Socket): string {
  return `${localAddress} ${remoteAddress} ${remotePort}`;
}
