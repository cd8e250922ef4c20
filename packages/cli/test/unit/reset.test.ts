import { once } from 'node:events';
import { existsSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { directoryWith } from '../support/keepalived-files.ts';
import { runMain } from '../support/run-main.ts';

const kept = ['data/keepalived/ready', 'data/pki/ca.key', 'data/setup.json'];
const state = ['data/log/1.segment', 'data/table/CURRENT', 'data/peers.json'];

function member(moreOfNode = '') {
  const root = directoryWith(Object.fromEntries([...kept, ...state].map((name) => [name, name])));
  const path = (name: string): string => join(root, name);
  writeFileSync(
    path('raftwall.yaml'),
    `cluster: { name: a, members: [{ id: fw1, address: 127.0.0.1 }, { id: fw2, address: 127.0.0.2 }] }
node: { id: fw2, dataDir: ${path('data')}, ${moreOfNode} }
peers: { insecure: true }
api: { socket: ${path('sock')} }`,
  );
  return {
    path,
    missing: () => ['raftwall.yaml', ...kept, ...state].filter((name) => !existsSync(path(name))),
    reset: (...more: string[]) =>
      runMain(path('sock'), ['reset', '--config', path('raftwall.yaml'), ...more]),
  };
}

it('moves the configuration and the replicated data aside, and keeps keys and track files', async () => {
  const { reset, missing } = member('witness: true');
  const { moved, next } = JSON.parse((await reset('--yes', '--json')).out);
  expect(missing()).toEqual(['raftwall.yaml', ...state]);
  expect(readFileSync(moved.at(-1).to, 'utf8')).toBe('data/peers.json');
  expect(next).toContain('Here: raftwall join --id fw2 --address 127.0.0.2:7650 --witness');
  expect(await reset('--yes')).toMatchObject({
    code: 1,
    err: expect.stringContaining('raftwall.yaml'),
  });
});

it.each(['join', 'a manual setup'])('after %s, gives steps that work in a pair', async (setup) => {
  const { reset, path } = member('join: true');
  if (setup !== 'join') rmSync(path('data/setup.json'));
  expect((await reset()).err).toContain('the other firewall of a pair');
  expect((await reset('--yes')).out).toMatch(
    /1\. .*in a pair, add --force.*: raftwall members remove fw2$/m,
  );
});

it('changes nothing without --yes, or while raftwalld listens', async () => {
  const { reset, missing, path } = member();
  expect((await reset()).code).toBe(2);
  const server = createServer().listen(path('sock'));
  onTestFinished(() => void server.close());
  await once(server, 'listening');
  expect(await reset('--yes')).toMatchObject({
    code: 1,
    err: expect.stringContaining('is running'),
  });
  expect(missing()).toEqual([]);
});

it('after a manual setup, refuses a node that could form a second cluster', async () => {
  const { reset, missing, path } = member();
  rmSync(path('data/setup.json'));
  expect(await reset('--yes')).toMatchObject({
    code: 1,
    err: expect.stringContaining('node.join: true'),
  });
  expect(missing()).toEqual(['data/setup.json']);
});

it('a setup that fails after a reset keeps the track file', async () => {
  const trackFile = 'var/lib/raftwall/keepalived/ready';
  const conf =
    'vrrp_instance A {\ninterface lo\nvirtual_router_id 5\nvirtual_ipaddress {\n198.18.0.1/24\n}\n}\n';
  const root = directoryWith({
    [trackFile]: '1\n',
    'etc/keepalived/keepalived.conf': conf,
    'etc/raftwall': 'not a directory',
  });
  const init = `init --name edge --id fw1 --address 127.0.0.1 --yes --root ${root}`;
  expect((await runMain(join(root, 'sock'), init.split(' '))).err).toContain(
    'Everything is as it was',
  );
  expect(readFileSync(join(root, trackFile), 'utf8')).toBe('1\n');
});
