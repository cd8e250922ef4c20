import fc from 'fast-check';
import { afterAll, vi } from 'vitest';

// The gate must not depend on chance. The long tests draw new seeds, and a failure prints its seed.
if (!process.env['RAFTWALL_TEST_LONG']) fc.configureGlobal({ seed: 1 });

// With it, each Node.js process that a test starts parses all CA certificates, which triples its startup time.
delete process.env['NODE_EXTRA_CA_CERTS'];

// The next test file runs in the same process.
afterAll(() => {
  vi.useRealTimers();
  vi.restoreAllMocks();
  vi.unstubAllEnvs();
  vi.unstubAllGlobals();
});
