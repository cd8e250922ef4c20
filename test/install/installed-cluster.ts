import { execFileSync, spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect, onTestFinished } from 'vitest';
import { applyRuleset, NamespaceSet } from '../../packages/lab/src/index.ts';
import { expectPages } from '../package/pages.ts';

export const REPOSITORY = fileURLToPath(new URL('../..', import.meta.url));
const IDS = ['a', 'b', 'c'];

/** Of a login: without npm's variables, and without the checkout's programs that npm puts first. */
const LOGIN = Object.fromEntries([
  ...Object.entries(process.env).filter(([name]) => !/^npm_/.test(name)),
  ['PATH', `${dirname(process.execPath)}:/usr/sbin:/usr/bin:/sbin:/bin`],
]);

/** A directory outside the checkout, for one test. */
export function scratch(): string {
  const directory = mkdtempSync(join(tmpdir(), 'raftwall-install-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  return directory;
}

/** Expects a command to succeed. @returns both of its outputs */
export function succeed(cwd: string, file: string, ...args: string[]): string {
  const { status, stdout, stderr } = spawnSync(file, args, { cwd, env: LOGIN, encoding: 'utf8' });
  expect(status, `${stdout}${stderr}`).toBe(0);
  return `${stdout}${stderr}`;
}

/** Expects the programs in `bin` to run a firewall and two witnesses, to replicate a flow, and to serve the pages. */
export async function expectCluster(bin: string): Promise<void> {
  const directory = scratch();
  const namespaces = new NamespaceSet();
  try {
    const machine = await namespaces.create('fw');
    await applyRuleset(machine, {});
    const socket = (id: string): string => join(directory, `${id}.sock`);
    for (const id of IDS) {
      const file = join(directory, `${id}.yaml`);
      const members = IDS.map((it, at) => ({ id: it, address: `127.0.0.1:${7650 + at}` }));
      const node = { id, dataDir: join(directory, id), witness: id !== 'a' };
      const rest = { peers: { insecure: true }, api: { socket: socket(id) } };
      writeFileSync(
        file,
        JSON.stringify({ cluster: { name: 'installed', members }, node, ...rest }),
      );
      machine.spawn(join(bin, 'raftwalld'), ['--config', file], {
        cwd: '/',
        env: LOGIN,
        stdio: 'ignore',
      });
    }
    const status = (id: string) => () => {
      const args = ['--socket', socket(id), 'status', '--json'];
      const options = { cwd: '/', env: LOGIN, encoding: 'utf8', stdio: 'pipe' } as const;
      return JSON.parse(execFileSync(join(bin, 'raftwall'), args, options));
    };
    const wait = { timeout: 60_000, interval: 500 };
    await expect.poll(status('a'), wait).toMatchObject({ ready: true, active: 'a' });
    const flow =
      '-I -p udp -s 10.1.0.1 -d 10.2.0.2 --sport 1000 --dport 2000 -t 500 -u SEEN_REPLY,ASSURED';
    await machine.exec('conntrack', flow.split(' '));
    await expect.poll(status('c'), wait).toMatchObject({ flows: 1 });
    await expectPages(socket('a'));
  } finally {
    namespaces.remove();
  }
}
