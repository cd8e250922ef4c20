import type { ChildProcessWithoutNullStreams } from 'node:child_process';
import { createHash } from 'node:crypto';
import { once } from 'node:events';
import { appendFileSync, existsSync, readFileSync } from 'node:fs';
import { beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import {
  client,
  daemons,
  data,
  inside,
  kill,
  on,
  own,
  path,
  RAFTWALL,
  request,
  settled,
  spawnInside,
  start,
  startThree,
  tokenOf,
  wait,
} from './loopback-nodes.ts';

const secretOf = (joinToken: string): string => joinToken.slice(-32);
const readStatus = (n: number, token: string): number => request(n, token, '/v1/status').status;

/** Starts a command that asks questions. */
function converse(command: readonly string[]): {
  readonly child: ChildProcessWithoutNullStreams;
  readonly output: () => string;
} {
  const child = spawnInside(command);
  onTestFinished(() => void child.kill());
  let text = '';
  for (const stream of [child.stdout, child.stderr]) stream.on('data', (it) => (text += it));
  return { child, output: () => text };
}

beforeAll(() => startThree());

describe('a join token', () => {
  it('is not in the process list while join waits at its question', async () => {
    const token = tokenOf(1);
    const { child, output } = converse([RAFTWALL, 'join', token, ...own(4)]);
    await expect.poll(output, wait).toContain('Continue?');
    const listed = inside(['ps', '-ww', '-o', 'args=', '-p', `${child.pid}`]).stdout;
    expect(listed).toContain('raftwall join');
    expect(listed).not.toContain(secretOf(token));
  });

  it('is not on the command line that token create suggests', () => {
    expect(on(1, 'token', 'create').stderr).toContain('raftwall join --id ID --address IP');
  });

  it('is not echoed by the terminal, also if it is pasted in quotes and in two parts', async () => {
    const token = tokenOf(1);
    const join = [RAFTWALL, 'join', ...own(4)].join(' ');
    const { child, output } = converse(['script', '-qec', join, '/dev/null']);
    await expect.poll(output, wait).toContain('Join token: ');
    child.stdin.write(`“${token.slice(0, 40)}\r`);
    await expect.poll(output, wait).toContain('Paste the rest');
    child.stdin.write(`${token.slice(40)}”\r`);
    await expect.poll(output, wait).toContain('Continue?');
    child.stdin.write('no\r');
    expect(await once(child, 'close')).toEqual([1, null]);
    expect(output()).toContain('[y/N] no');
    expect(output()).not.toContain(secretOf(token));
  });

  it('is read from standard input, and is not needed to repeat the command', async () => {
    const join = (input: string) => inside([RAFTWALL, 'join', ...own(4)], input);
    expect(join('')).toMatchObject({ status: 1, stderr: expect.stringContaining('no join token') });
    expect(join(`${tokenOf(1)}\ny`).status).toBe(0);
    expect(existsSync(path(4, 'etc/raftwall/raftwall.yaml'))).toBe(true);
    expect(join('').stdout).toContain('already set up as fw4');
    expect(on(await settled(), 'members', 'remove', 'fw4').status).toBe(0);
  });
});

describe('an API token', () => {
  it('is not replaced by a second create, on any member', () => {
    const { token } = JSON.parse(on(1, 'api-token', 'create', '--json').stdout);
    for (const n of [1, 2, 3]) {
      expect(on(n, 'api-token', 'create')).toMatchObject({
        status: 1,
        stdout: '',
        stderr: expect.stringMatching(/token named prometheus exists.*--replace/s),
      });
    }
    const admin = JSON.parse(on(1, 'api-token', 'create', 'ops', '--role=admin', '--json').stdout);
    const answer = request(2, admin.token, '/v1/api-tokens', {
      name: 'prometheus',
      role: 'reader',
    });
    expect([answer.status, JSON.parse(answer.text).code]).toEqual([409, 'token-exists']);
    expect([1, 2, 3].map((n) => readStatus(n, token))).toEqual([200, 200, 200]);
  });

  it('keeps its role when it is replaced, unless another one is given', () => {
    const roleAfter = (...options: string[]) =>
      JSON.parse(on(1, 'api-token', 'create', 'rotated', '--json', ...options).stdout).role;
    expect(roleAfter('--role=operator')).toBe('operator');
    expect(roleAfter('--replace')).toBe('operator');
    expect(roleAfter('--replace', '--role=reader')).toBe('reader');
  });

  it('is created once if all members are asked at the same time, also after a revoke', async () => {
    for (let round = 0; round < 5; round++) {
      const outcomes = await Promise.allSettled(
        [1, 2, 3, 1, 2, 3].map((n) => client(n).createApiToken('race', 'reader')),
      );
      const tokens = outcomes.flatMap((it) => (it.status === 'fulfilled' ? it.value.token : []));
      const refusals = outcomes.flatMap((it) =>
        it.status === 'rejected' ? it.reason.problem : [],
      );
      expect(refusals).toEqual(Array(5).fill('token-exists'));
      expect([1, 2, 3].map((n) => readStatus(n, tokens[0]!))).toEqual([200, 200, 200]);
      await client(1).revokeApiToken('race');
    }
  });

  it("is not replaced if it is only in another member's file", async () => {
    const n = ((await settled()) % 3) + 1;
    const hash = createHash('sha256').update('written-by-hand').digest('hex');
    appendFileSync(data(n, 'api-tokens'), `manual reader sha256:${hash}\n`);
    daemons.get(n)!.kill('SIGHUP');
    await expect.poll(() => readStatus(n, 'written-by-hand'), wait).toBe(200);
    expect(on((n % 3) + 1, 'api-token', 'create', 'manual').status).toBe(1);
    expect(readStatus(n, 'written-by-hand')).toBe(200);
  });

  it('is not replaced by a member that has missed it, and has no quorum', async () => {
    await kill(3);
    const first = await client(await settled()).createApiToken('missed', 'reader');
    await kill(1, 2);
    await start(3);
    const second = await client(3).createApiToken('missed', 'reader');
    expect(readStatus(3, second.token)).toBe(200);
    await Promise.all([start(1), start(2)]);
    const lineOf = (n: number) =>
      /^missed .*/m.exec(readFileSync(data(n, 'api-tokens'), 'utf8'))![0];
    await expect.poll(() => new Set([1, 2, 3].map(lineOf)).size, wait).toBe(1);
    expect([1, 2, 3].map((n) => readStatus(n, first.token))).toEqual([200, 200, 200]);
  });
});
