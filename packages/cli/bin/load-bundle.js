// Loads the bundle with V8's code cache, which Node.js 20 cannot do by itself. V8 ignores a cache from another version.
const { readFileSync, statSync, writeFileSync } = require('node:fs');
const { join } = require('node:path');
const { Script } = require('node:vm');

const dist = join(__dirname, '../dist');
const filename = join(dist, 'raftwall-core.cjs');
const cacheFile = join(dist, 'raftwall-core.cache');

/** @returns the exports of the bundle, and a function that caches all code that has run so far */
module.exports = function loadBundle() {
  const source = readFileSync(filename, 'utf8');
  const hasCache = statSync(cacheFile, { throwIfNoEntry: false }) !== undefined;
  const script = new Script(`(function (exports, require, __filename, __dirname) {${source}\n})`, {
    filename,
    cachedData: hasCache ? readFileSync(cacheFile) : undefined,
  });
  const core = { filename, loaded: true, exports: {} };
  // The chunks that load later require it.
  require.cache[filename] = core;
  const requireInDist = (name) => require(name.startsWith('.') ? join(dist, name) : name);
  script.runInThisContext()(core.exports, requireInDist, filename, dist);
  const saveCache = (file = cacheFile) => writeFileSync(file, script.createCachedData());
  return { ...core.exports, saveCache };
};
