import { spawnSync } from 'node:child_process';
import { expect, it } from 'vitest';

const testing = new URL('../../dist/testing/', import.meta.url);

/** Its seed ends just after V8 was asked to optimize a long function. The compiler allocates a number for each field. */
const workerScript = `
  import { serveSwarm } from '${testing}internal.js';
  const fields = Array.from({ length: 100 }, (_, index) => 'f' + index);
  const constants = 'const factors = {' + fields.map((field) => field + ': 0.5') + '};';
  const steps = fields.map((field) => 'x = x * factors.' + field + ' + 1;').join('').repeat(10);
  const long = new Function(constants + 'return (x) => {' + steps + 'return x; }')();
  serveSwarm(async (_, tally) => {
    %PrepareFunctionForOptimization(long);
    for (let call = 0; call < 20; call++) long(1.5);
    %OptimizeFunctionOnNextCall(long, 'concurrent');
    long(1.5);
    tally.seeds++;
  });
`;
const workerUrl = `data:text/javascript,${encodeURIComponent(workerScript)}`;

const program = `
  import('${testing}swarm.js').then(async ({ Swarm }) => {
    const options = { firstSeed: 1, seeds: 1, minutes: null, workers: 1 };
    const worker = new URL(${JSON.stringify(workerUrl)});
    for (let round = 0; round < 5; round++) {
      const { seeds } = await new Swarm(options, { worker }).run();
      process.stdout.write(String(seeds));
    }
  });
`;

it('the process outlives threads that end while their code is being optimized', () => {
  // With these sizes, any allocation of the compiler asks the thread for a garbage collection.
  const heap = ['--initial-old-space-size=8', '--min-semi-space-size=16'];
  const args = ['--allow-natives-syntax', ...heap, '--eval', program];
  const result = spawnSync(process.execPath, args, { encoding: 'utf8', timeout: 60_000 });
  expect(result).toMatchObject({ stderr: '', stdout: '11111', status: 0 });
});
