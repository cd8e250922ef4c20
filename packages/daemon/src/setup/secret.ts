import { createHmac, scrypt, timingSafeEqual } from 'node:crypto';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { TLSSocket } from 'node:tls';

const keyBytes = 32;

/** The key that `raftwall up` has derived from the secret. raftwalld's user need not read the secret itself. */
export function secretKeyFile(dataDir: string): string {
  return join(dataDir, 'pki', 'secret.key');
}

/** It exists from a change of the key until raftwalld has recorded that change for the cluster. */
export function newSecretMarker(dataDir: string): string {
  return join(dataDir, 'pki', 'secret.new');
}

/** Two clusters with the same secret get different keys. scrypt makes each guess of a poorly chosen secret expensive. */
export function deriveKey(secret: string, cluster: string): Promise<Buffer> {
  const cost = { N: 2 ** 15, maxmem: 2 ** 26 };
  return new Promise((resolve, reject) =>
    scrypt(secret, `raftwall cluster ${cluster}`, keyBytes, cost, (error, key) =>
      error === null ? resolve(key) : reject(error),
    ),
  );
}

/** @returns Null if the file is missing or damaged. */
export async function readSecretKey(dataDir: string): Promise<Buffer | null> {
  const text = await readFile(secretKeyFile(dataDir), 'latin1').catch(() => '');
  const key = Buffer.from(text.trim(), 'hex');
  return key.length === keyBytes ? key : null;
}

/** Names a key, and does not reveal it. */
export function idOfKey(key: Buffer): string {
  return createHmac('sha256', key).update('id').digest('hex').slice(0, 32);
}

type Side = 'client' | 'server';

/**
 * Shows that one end of this TLS connection has the key. It is bound to the connection (RFC 8446, section 7.5), so it can
 * neither be replayed nor be passed on by a man in the middle.
 */
export function proofOf(key: Buffer, socket: TLSSocket, side: Side): string {
  const label = 'EXPERIMENTAL raftwall secret';
  const binding = socket.exportKeyingMaterial(keyBytes, label, Buffer.from(side));
  return createHmac('sha256', key).update(binding).digest('hex');
}

export function isSameProof(given: unknown, expected: string): boolean {
  const [left, right] = [
    Buffer.from(typeof given === 'string' ? given : ''),
    Buffer.from(expected),
  ];
  return left.length === right.length && timingSafeEqual(left, right);
}
