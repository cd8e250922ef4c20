import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { AdminClient, NodeTransport } from '@raftwall/admin-api/client';
import { afterAll, expect, it } from 'vitest';
import { TestNamespace } from '../../../netlink/test/support/namespace.ts';
import { slowdown } from '../support/slowdown.ts';

const RAFTWALLD = fileURLToPath(new URL('../../bin/raftwalld', import.meta.url));
const waitMs = { timeout: 40_000 * slowdown, interval: 100 };
const directory = mkdtempSync(join(tmpdir(), 'raftwall-link-local-'));
const link = new TestNamespace('link');
const namespaces = [link];
const daemons: ChildProcess[] = [];

afterAll(async () => {
  const running = daemons.filter((it) => it.kill('SIGKILL'));
  await Promise.all(running.map((it) => once(it, 'exit')));
  for (const namespace of namespaces) namespace.dispose();
  rmSync(directory, { recursive: true });
});

/** Starts fwN with the address fe80::N on an interface whose name no other machine has. */
function start(n: number, members: readonly string[], isJoining = false): AdminClient {
  const namespace = new TestNamespace(`fw${n}`);
  namespaces.push(namespace);
  link.run(`ip link add port${n} type veth peer name sync${n} netns ${namespace.name}`);
  link.run(`ip link set port${n} master br0 up`);
  namespace.run(`ip addr add fe80::${n}/64 dev sync${n} nodad`);
  namespace.run(`ip link set sync${n} up`);
  namespace.track();
  const [file, socket] = [join(directory, `${n}.yaml`), join(directory, `${n}.sock`)];
  const config = {
    cluster: {
      name: 'edge',
      members: members.map((address, index) => ({ id: `fw${index + 1}`, address })),
    },
    node: { id: `fw${n}`, join: isJoining, dataDir: join(directory, `data${n}`) },
    peers: { insecure: true },
    api: { socket },
  };
  writeFileSync(file, JSON.stringify(config));
  const args = ['netns', 'exec', namespace.name, RAFTWALLD, '--config', file];
  daemons.push(spawn('ip', args, { stdio: 'ignore' }));
  return new AdminClient(new NodeTransport({ socketPath: socket }));
}

it('members with link-local addresses form a quorum and add a member, whatever their interfaces are called', async () => {
  link.run('ip link add br0 up type bridge mcast_snooping 0');
  const founders = ['[fe80::1%sync1]:7650', '[fe80::2%sync2]:7650'];
  const clients = [start(1, founders), start(2, founders), start(3, ['fe80::1%sync3'], true)];
  const states = () => Promise.all(clients.map((it) => it.status().catch(() => null)));
  await expect.poll(states, waitMs).toMatchObject([{ ready: true }, { ready: true }, {}]);

  const add = async (address: string): Promise<unknown> => {
    const leader = clients[(await states()).findIndex((it) => it?.role === 'leader')];
    const change = leader?.changeMembers({ kind: 'add', id: 'fw3', address });
    return await change?.catch((error: Error) => error.message);
  };
  await expect.poll(() => add('[fe80::3]:7650'), waitMs).toContain('needs a zone');
  await expect.poll(() => add('[FE80:0::2%sync3]:7650'), waitMs).toContain('the address of fw2');
  await expect.poll(() => add('[fe80::3%sync3]:7650'), waitMs).toHaveLength(3);
  const reachable = { reachable: true };
  const inSync = { ready: true, members: [reachable, reachable, reachable] };
  await expect.poll(states, waitMs).toMatchObject([inSync, inSync, inSync]);
});
