import fc from 'fast-check';
import { afterAll, vi } from 'vitest';
import { newSeedOr } from '../packages/raft-ts/test/size.ts';

// A failure prints the seed.
fc.configureGlobal({ seed: newSeedOr(1) });

// With it, each Node.js process that a test starts parses all CA certificates, which triples its startup time.
delete process.env['NODE_EXTRA_CA_CERTS'];

// The next test file runs in the same process.
afterAll(() => {
  vi.useRealTimers();
  vi.restoreAllMocks();
  vi.unstubAllEnvs();
  vi.unstubAllGlobals();
});
