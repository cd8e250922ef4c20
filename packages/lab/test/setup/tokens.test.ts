import { spawnSync } from 'node:child_process';
import { appendFileSync, existsSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { beforeAll, expect, it } from 'vitest';
import { parse } from 'yaml';
import {
  client,
  daemons,
  directory,
  init,
  inside,
  joinAs,
  log,
  on,
  path,
  start,
  tokenOf,
  wait,
} from './loopback-nodes.ts';

beforeAll(async () => {
  expect(init('n\n')).toMatchObject({ status: 1 });
  expect(existsSync(path(1))).toBe(false);
  expect(init('y\n')).toMatchObject({ status: 0 });
  await start(1);
});

it('a token works once, and any voter admits a member without taking the leadership', async () => {
  const token = tokenOf(1);
  expect(joinAs(2, token, '--dry-run').status).toBe(0);
  expect(joinAs(2, token, '--id', 'fw1').stderr).toMatch(
    /fw1 at 127.0.0.1:7650 is already a member/,
  );
  expect(existsSync(path(2))).toBe(false);
  expect(joinAs(2, token).status).toBe(0);
  const joinAgain = () => JSON.parse(joinAs(2, token, '--json').stdout);
  expect(joinAgain()).toMatchObject({
    changed: false,
    notes: expect.arrayContaining([expect.stringMatching(/If the member was removed/)]),
  });
  await start(2);
  expect(joinAgain()).toMatchObject({
    changed: false,
    notes: ['This machine is already set up as fw2 of the cluster edge.'],
  });
  expect(joinAs(3, token).stderr).toMatch(/The token was already used by fw2/);

  const { term } = await client(1).status();
  expect(joinAs(3, tokenOf(2), '--witness').status).toBe(0);
  await start(3);
  expect(await client(3).status()).toMatchObject({ witness: true, leader: 'fw1', term });

  const backup = join(directory, 'backup');
  expect(on(1, 'snapshot', 'save', backup).status).toBe(0);
  const caKey = readFileSync(path(3, 'var/lib/raftwall/pki/ca.key'), 'utf8').split('\n')[2]!;
  const holders = (secret: string) =>
    spawnSync('grep', ['-rlF', '--', secret, '.'], { cwd: directory, encoding: 'utf8' }).stdout;
  const keyFiles = [1, 2, 3].map((n) => `./fw${n}/var/lib/raftwall/pki/ca.key`);
  expect(holders(caKey).trim().split('\n').sort()).toEqual(keyFiles);
  expect(keyFiles.map((it) => statSync(join(directory, it)).mode & 0o777)).toEqual([
    0o600, 0o600, 0o600,
  ]);
  expect(holders(token.split('.')[3]!)).toBe('');
});

it("a token may be pasted in two lines, and a witness passes on the firewalls' present settings", async () => {
  for (const n of [1, 2]) {
    const filter = 'capture: { filter: { ignoreEndpoints: [198.18.7.0/24] } }\n';
    appendFileSync(path(n, 'etc/raftwall/raftwall.yaml'), filter);
    daemons.get(n)!.kill('SIGHUP');
    await expect.poll(() => log(n), wait).toMatch(/Configuration reloaded/);
  }
  const token = tokenOf(3);
  const pasted = ` ${token.slice(0, 50)}\r\n${token.slice(50)}\r\n`;
  expect(joinAs(4, pasted, '--dry-run').stdout).toContain('198.18.7.0/24');
});

it('wrong, foreign and expired tokens are refused, audited and rate-limited', async () => {
  const token = (await client(3).createJoinToken(1)).token;
  const [version, address, pin, secret] = token.split('.');
  const other = '0'.repeat(32);
  expect(joinAs(4, token.slice(0, -3)).stderr).toMatch(/does not have the form of a join token/);
  expect(joinAs(4, [version, address, other, secret].join('.')).stderr).toMatch(/has another CA/);
  await expect
    .poll(() => joinAs(4, token, '--dry-run').stderr, wait)
    .toMatch(/The token expired at/);
  const wrong = () => joinAs(4, [version, address, pin, other].join('.')).stderr;
  expect(wrong()).toMatch(/The token is wrong/);
  await expect.poll(wrong, wait).toMatch(/Too many bad tokens/);
  expect(log(3)).toMatch(
    /"audit":\{"ip":"127[\d.]+","id":"fw4".*Refused a join: The token is wrong/,
  );
  expect(existsSync(path(4))).toBe(false);
  expect(await client(1).members()).toHaveLength(3);
});

it('without a certificate, the member port serves only the joining', () => {
  const connect = ['openssl', 's_client', '-quiet', '-connect', '127.0.0.1:7650'];
  const request = JSON.stringify({ kind: 'change', request: { kind: 'remove', id: 'fw2' } });
  const { stdout } = inside([...connect, '-alpn', 'raftwall-setup/1'], `${request}\n`);
  expect(stdout).toMatch(/needs the certificate of a member/);
  expect(inside(connect, `${request}\n`).stdout).toBe('');
  expect(log(1)).toMatch(/A handshake on the member port failed/);
});

it('one API token and the printed scrape job work on every member, until the token is revoked', () => {
  const { scrapeConfig, caFile, dashboard } = JSON.parse(
    on(2, 'api-token', 'create', '--json').stdout,
  );
  const [{ scheme, authorization, static_configs }] = parse(scrapeConfig).scrape_configs;
  const script = `const [token, ...urls] = process.argv.slice(1);
    const headers = { authorization: 'Bearer ' + token };
    Promise.all(urls.map((it) => fetch(it, { headers }))).then((all) => console.log(all.map((it) => it.status).join()))`;
  const metrics = static_configs[0].targets.map((it: string) => `${scheme}://${it}/metrics`);
  const client = ['env', `NODE_EXTRA_CA_CERTS=${caFile}`, process.execPath, '-e', script];
  const statuses = () =>
    inside([...client, authorization.credentials, dashboard, ...metrics]).stdout;
  expect(dashboard).toBe('https://127.0.0.2:7680/');
  expect(statuses()).toBe('200,200,200,200\n');
  const replace = ['api-token', 'create', '--replace'];
  expect(on(1, ...replace).stderr).toMatch(/earlier token prometheus no longer works/);
  expect(statuses()).toBe('200,401,401,401\n');
  authorization.credentials = JSON.parse(on(1, ...replace, '--json').stdout).token;
  expect(statuses()).toBe('200,200,200,200\n');
  expect(on(3, 'api-token', 'revoke', 'prometheus').status).toBe(0);
  expect(statuses()).toBe('200,401,401,401\n');
});
