// Loads the main thread's chunks with V8's code cache. V8 ignores a cache that was made with other options.
const { existsSync, readFileSync } = require('node:fs');
const { createRequire } = require('node:module');
const { dirname, join } = require('node:path');
const { Script } = require('node:vm');

const chunks = new Map();

const cacheOf = (file) => `${file}.${process.version}.cache`;

function compile(filename, cachedData) {
  const source = `(function (exports, require, __filename, __dirname) {${readFileSync(filename, 'utf8')}\n})`;
  return new Script(source, { filename, cachedData });
}

function requireFrom(file) {
  const requireModule = createRequire(file);
  const requireAny = (name) =>
    name.startsWith('.') ? loadChunk(join(dirname(file), name)) : requireModule(name);
  return Object.assign(requireAny, requireModule);
}

/** @returns the chunk's exports */
function loadChunk(file) {
  if (!chunks.has(file)) {
    const cache = existsSync(cacheOf(file)) ? readFileSync(cacheOf(file)) : undefined;
    const run = compile(file, cache).runInThisContext();
    chunks.set(file, {});
    run(chunks.get(file), requireFrom(file), file, dirname(file));
  }
  return chunks.get(file);
}

module.exports = { cacheOf, compile, loadChunk };
