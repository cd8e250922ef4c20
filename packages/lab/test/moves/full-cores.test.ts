import { availableParallelism } from 'node:os';
import { it } from 'vitest';
import { expectGoodMoves, timeout } from './healthy-moves.ts';

async function fillCores({ hosts }, sessions) {
  const loop = [`${timeout / 1_000}`, 'sh', '-c', 'while :; do :; done'];
  for (let core = 0; core < availableParallelism(); core += 1)
    hosts.a.spawn('timeout', loop, { stdio: 'ignore' });
  await sessions.visit(20);
}

it('no move is undone while all cores are full', { timeout }, () =>
  expectGoodMoves({ begin: fillCores }),
);
