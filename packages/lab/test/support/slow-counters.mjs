// Preloaded into raftwalld by the tests: the interface counters advance once a second, as with the drivers tg3 and bnxt_en.
import fs from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';

const { readFileSync } = fs;
const readings = new Map();

fs.readFileSync = (path, ...options) => {
  if (!/\/net\/dev$|\/statistics\//.test(String(path))) return readFileSync(path, ...options);
  const second = Math.floor(performance.now() / 1_000);
  if (readings.get(path)?.second !== second)
    readings.set(path, { second, content: readFileSync(path, ...options) });
  return readings.get(path).content;
};
syncBuiltinESMExports();
