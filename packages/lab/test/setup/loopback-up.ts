// `raftwall up` for the nodes of loopback-nodes.ts.
import { mkdirSync, writeFileSync } from 'node:fs';
import { expect } from 'vitest';
import { client, data, inside, path, RAFTWALL } from './loopback-nodes.ts';

/** @param hosts The last byte of the address, by node. */
export function describe(n: number, text: string, hosts: Record<number, number>): void {
  const members = Object.entries(hosts).map(([id, host]) => ({
    id: `fw${id}`,
    address: `127.0.0.${host}`,
  }));
  const file = {
    cluster: { name: 'edge', members },
    node: { id: `fw${n}` },
    peers: { secretFile: '/etc/raftwall/secret' },
    api: {
      listen: `127.0.0.${n}`,
      tls: { cert: data(n, 'pki/node.pem'), key: data(n, 'pki/node.key') },
      tokensFile: data(n, 'api-tokens'),
    },
  };
  mkdirSync(path(n, 'etc/raftwall'), { recursive: true });
  writeFileSync(path(n, 'etc/raftwall/raftwall.yaml'), JSON.stringify(file));
  writeFileSync(path(n, 'etc/raftwall/secret'), text, { mode: 0o600 });
}

export const up = (n: number, ...more: readonly string[]) =>
  inside([RAFTWALL, 'up', '--root', path(n), '--yes', '--json', ...more]);
export const reset = (n: number) =>
  inside([RAFTWALL, 'reset', '--yes', '--config', path(n, 'etc/raftwall/raftwall.yaml')]);
export const ids = async (n: number) => (await client(n).members()).map(({ id }) => id).toSorted();
export const refused = { status: 1, stderr: expect.stringContaining('the secret was refused') };
