// Preloaded into a daemon. It kills the process as soon as that has created a file or a directory that is not listed in the
// file KILLED_AFTER yet, and lists it. So repeated starts are killed at each step in turn.
const { appendFileSync, promises, readFileSync } = require('node:fs');
const { syncBuiltinESMExports } = require('node:module');
const { basename } = require('node:path');

const list = process.env.KILLED_AFTER;
const passed = readFileSync(list, 'utf8').split('\n');

for (const [call, targetAt] of Object.entries({ mkdir: 0, rename: 1 })) {
  const original = promises[call];
  promises[call] = async (...args) => {
    const result = await original(...args);
    const name = basename(args[targetAt]);
    if (passed.includes(name)) return result;
    appendFileSync(list, `${name}\n`);
    process.kill(process.pid, 'SIGKILL');
  };
}
syncBuiltinESMExports();
