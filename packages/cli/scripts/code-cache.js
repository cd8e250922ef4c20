// Runs the most common commands once, so that the code cache has their functions compiled. No daemon is contacted.
// The build fixes the random seed, which is part of the cache, so that packages are reproducible. An argument names another file to write.
import loadBundle from '../bin/load-bundle.js';

const { main, saveCache } = loadBundle();
const terminal = { out: async () => undefined, err() {}, isInteractive: false, screen: null };
for (const argv of [['--help'], ['status', '--socket', '/dev/null']]) {
  await main(argv, { terminal, variables: {} });
}
saveCache(process.argv[2]);
