import { execFileSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { gateParts } from '../../scripts/runner/parts.js';
import { Results } from '../../scripts/runner/results.js';
import { revisionOf } from '../../scripts/runner/revision.js';
import { runJobs } from '../../scripts/runner/run.js';
import { tableOf, tally } from '../../scripts/runner/table.js';

let root: string;
const write = (name, text) => writeFileSync(join(root, name), text);
const started = () => readFileSync(join(root, 'started'), 'utf8').trim().split('\n').sort();
const recorded = () => new Results(join(root, 'reports'));

beforeEach(() => {
  root = mkdtempSync(join(tmpdir(), 'raftwall-runner-'));
  write('started', '');
  write(
    'vitest.config.mjs',
    "export default { test: { name: 'toy', tags: [{ name: 'long' }], globals: true, maxWorkers: 3, testTimeout: 50_000 } }",
  );
});
afterEach(() => rmSync(root, { recursive: true }));

function jobOf(sources, suite = {}) {
  const files = Object.entries(sources).map(([name, source]) => {
    const head = `import fs from 'node:fs'; fs.appendFileSync('started', '${name}\\n');`;
    write(`${name}.test.js`, `${head}\n${source}`);
    return `${name}.test.js`;
  });
  return { part: 'toys', suite: { name: 'toy', ...suite }, files, isAlone: true };
}

const run = (jobs, more = {}) =>
  runJobs(jobs, {
    root,
    environment: { PATH: process.env.PATH },
    results: recorded(),
    stopsAtFailure: false,
    interruption: new AbortController().signal,
    print: () => {},
    ...more,
  });

it('an interrupted run goes on with the unfinished files, and never retries a failure', async () => {
  const waits = "it('waits', () => fs.existsSync('resumed') || new Promise(() => {}));";
  // Like a lab test, it fails more than 100 ms after vitest's last update. An earlier failure can be held back.
  // The update for the test's start is sent during the first pause.
  const failsOnce = `import { setTimeout as sleep } from 'node:timers/promises';
    it('fails once', async () => {
      await sleep(150);
      await sleep(150);
      fs.statSync('resumed');
    });`;
  const jobs = [
    jobOf({
      good: "it('passes', () => {}); it.skip('is left out');",
      flaky: `${failsOnce} ${waits}`,
      slow: waits,
    }),
  ];
  const stop = new AbortController();
  const running = run(jobs, { interruption: stop.signal });
  await expect.poll(() => [started().length, tally(jobs, recorded()).notRun]).toEqual([3, 1]);
  stop.abort();
  await running;

  write('resumed', '');
  await run(jobs);
  await run(jobs);
  expect(started()).toEqual(['flaky', 'good', 'slow', 'slow']);
  expect(tableOf(jobs, recorded()).slice(1)).toEqual([
    expect.stringMatching(/^toys +3 +0 +2 +1 +1 +0\.\d$/),
    "FAIL [toy] flaky.test.js: fails once: ENOENT: no such file or directory, stat 'resumed'",
    '2 passed, 1 failed, 1 skipped',
  ]);
});

it.each([
  ['a hook', "it('a', () => {}); afterAll(() => missing);", {}, /hook failed/],
  ['a promise', "it('a', () => void Promise.reject(new Error()));", {}, /outside a test/],
  ['the platform', '', { platform: ['false'] }, /no result.*exited with 1/],
])('an error in %s is a failure, and stops the gate', async (_, source, suite, message) => {
  const jobs = [jobOf({ first: source }, suite), jobOf({ second: "it('b', () => {});" })];
  await run(jobs, { stopsAtFailure: true });
  const failures = [expect.stringMatching(message)];
  expect(tally(jobs, recorded())).toMatchObject({ failures, notRun: 1 });
});

it('the gate leaves out a long test, and does not count it as skipped', async () => {
  const mixed = "it('a', () => {}); it.skip('b'); it('c', { tags: ['long'] }, () => missing);";
  const jobs = [jobOf({ mixed }, { flags: gateParts.unit[0].flags })];
  await run(jobs);
  expect(tally(jobs, recorded())).toMatchObject({ passed: 1, skipped: 1, failures: [] });
});

it('a suite whose daemons have priority does not run beside an ordinary one', async () => {
  const jobs = [
    jobOf({ preferred: '' }, { hasPriority: true, platform: ['sh', '-c', 'cat ended'] }),
    jobOf({ ordinary: '' }, { platform: ['sh', '-c', 'sleep 0.2; echo after >ended'] }),
  ].map((job) => ({ ...job, isAlone: false }));
  const lines = [];
  await run(jobs, { print: (line) => lines.push(line) });
  expect(lines).toEqual(['[toy] after']);
});

it('a suite with its own clock runs beside two labs, at the lowest CPU priority', async () => {
  const waitForAll = 'until [ "$(wc -l <started)" = 3 ]; do sleep 0.02; done';
  const script = `echo $0 >>started; ${waitForAll}; echo $0 $(ps -o class= $$)`;
  const platformOf = (name) => ['timeout', '20', 'sh', '-c', script, name];
  const jobs = [
    jobOf({ first: '' }, { platform: platformOf('lab') }),
    jobOf({ second: '' }, { platform: platformOf('lab') }),
    jobOf({ third: '' }, { platform: platformOf('simulator'), hasOwnClock: true }),
  ].map((job) => ({ ...job, isAlone: false }));
  const lines = [];
  await run(jobs, { print: (line) => lines.push(line) });
  expect(lines.sort()).toEqual(['[toy] lab TS', '[toy] lab TS', '[toy] simulator IDL']);
});

it.each(['', '{"seconds":', 'null', '{}'])('the damaged record %j is named', (text) => {
  write('results.json', text);
  expect(() => new Results(root)).toThrow(/results\.json is damaged.*--fresh/);
});

it('results belong to one commit, with its changes and variables', () => {
  const sh = (script) => execFileSync('sh', ['-ec', script], { cwd: root, stdio: 'pipe' });
  const commit = 'git add .; git -c user.name=test -c user.email=test@example.org commit -m test';
  const steps = [`git init; ${commit}`, 'echo 1 >new', 'echo 2 >new', commit, 'echo 3 >new'];
  const ids = steps.map((step) => sh(step) && revisionOf(root, {}).id);
  expect(revisionOf(root, { TERM: 'dumb' }).id).toBe(ids.at(-1));
  ids.push(revisionOf(root, { RAFT_SIM_SEEDS: '1' }).id);
  expect(new Set(ids).size).toBe(ids.length);
});
