// Writes the code caches of the main thread's chunks for this Node.js. An argument names another directory to write to.
import { execFileSync } from 'node:child_process';
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setFlagsFromString } from 'node:v8';
import { cacheOf, compile } from '../bin/cached-chunks.js';

const bundle = join(import.meta.dirname, '../dist/bundle');
const target = process.argv[2] ?? bundle;
/** The seed is part of the cache, and packages must be reproducible. */
const FIXED_SEED = '--random-seed=1';

function writeCache(name) {
  // V8 would compile a function only at its first call. The cache records the options, so this one is set back first.
  setFlagsFromString('--no-lazy');
  const script = compile(join(bundle, name));
  setFlagsFromString('--lazy');
  writeFileSync(cacheOf(join(target, name)), script.createCachedData());
}

if (process.execArgv.includes(FIXED_SEED)) {
  for (const name of readdirSync(bundle).sort()) if (/^main.*\.cjs$/.test(name)) writeCache(name);
} else {
  const program = readFileSync(join(import.meta.dirname, '../bin/raftwalld'), 'utf8');
  const options = /^#!.* node (.*)/.exec(program)[1].split(' ');
  execFileSync(process.execPath, [...options, FIXED_SEED, import.meta.filename, target], {
    stdio: 'inherit',
  });
}
