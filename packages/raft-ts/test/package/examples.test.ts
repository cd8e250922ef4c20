import { execFileSync, spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest';

const root = path.join(import.meta.dirname, '..', '..');
const tools = path.join(root, '..', '..', 'node_modules');
const timeoutMs = 120_000;
/** A project outside the checkout, which has the packed library and nothing else. */
let project = '';

function firstBlock(page: string, language: string): string {
  const text = readFileSync(path.join(root, page), 'utf8');
  return new RegExp(`\`\`\`${language}\n(.*?)\`\`\``, 's').exec(text)![1]!;
}

function compile(name: string, source: string): void {
  writeFileSync(path.join(project, name), source);
  const strict = ['--strict', '--noUncheckedIndexedAccess', '--module', 'nodenext'];
  const types = ['--typeRoots', path.join(tools, '@types'), '--types', 'node'];
  const words = [path.join(tools, 'typescript/bin/tsc'), ...strict, ...types, name];
  const compiled = spawnSync(process.execPath, words, { cwd: project, encoding: 'utf8' });
  expect(compiled).toMatchObject({ status: 0, stdout: '' });
}

function startCounter(id: string) {
  const child = spawn(process.execPath, ['counter.mjs', id], { cwd: project });
  const ended = once(child, 'exit');
  const member = {
    output: '',
    async stop() {
      child.kill('SIGINT');
      await ended;
    },
  };
  for (const stream of [child.stdout, child.stderr])
    stream.on('data', (text) => (member.output += text));
  onTestFinished(member.stop);
  return member;
}

beforeAll(() => {
  project = mkdtempSync(path.join(tmpdir(), 'raft-ts-user-'));
  writeFileSync(path.join(project, 'package.json'), '{}');
  execFileSync('npm', ['pack', '--silent', '--pack-destination', project], { cwd: root });
  const env = { ...process.env, npm_config_prefer_offline: 'true', npm_config_audit: 'false' };
  execFileSync('sh', ['-c', firstBlock('README.md', 'sh')], { cwd: project, env });
}, timeoutMs);
afterAll(() => rmSync(project, { recursive: true, force: true }));

it(
  "the README's counter has at most 25 lines, counts in three processes, and catches up after a restart",
  async () => {
    const source = firstBlock('README.md', 'ts');
    expect(source.trimEnd().split('\n').length).toBeLessThanOrEqual(25);
    compile('counter.mts', source);
    const reaches = (member, value) =>
      expect.poll(() => member.output, { timeout: 30_000 }).toContain(`the counter is ${value}\n`);

    const [a, b, c] = ['a', 'b', 'c'].map(startCounter);
    for (const member of [a, b, c]) await reaches(member, 3);
    await c.stop();
    const again = startCounter('c');
    for (const member of [a, b, again]) await reaches(member, 4);
    await expect.poll(() => again.output).toContain('my command made it 4');
  },
  timeoutMs,
);

it(
  'the example of docs/parts.md runs',
  () => {
    compile('parts.mts', firstBlock('docs/parts.md', 'ts'));
    const options = { cwd: project, timeout: timeoutMs, encoding: 'utf8' } as const;
    expect(spawnSync(process.execPath, ['parts.mjs'], options)).toMatchObject({
      status: 0,
      stdout: 'the counter is 3\n',
      stderr: '',
    });
  },
  timeoutMs,
);
