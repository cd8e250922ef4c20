// Bundles the compiled program for bin/raftwall. One CommonJS file loads several times faster than its ES modules do.
import { rmSync } from 'node:fs';
import { defineConfig, type Plugin } from 'rolldown';

// V8 would accept the old cache for new code of the same length.
rmSync('dist/raftwall-core.cache', { force: true });

/** commander loads `child_process` for external subcommands, which raftwall lacks. Requiring `process` runs all its getters. */
const leanCommander: Plugin = {
  name: 'lean-commander',
  transform: (code, id) =>
    id.endsWith('commander/lib/command.js')
      ? code
          .replace("require('node:child_process')", 'null')
          .replace("require('node:process')", 'globalThis.process')
      : null,
};

const program = defineConfig({
  input: 'dist/index.js',
  platform: 'node',
  plugins: [leanCommander],
  external: ['@raftwall/daemon/config', '@raftwall/daemon/setup'],
  output: {
    format: 'cjs',
    // Beside the modules, so that paths relative to `import.meta.url` stay the same.
    dir: 'dist',
    entryFileNames: 'raftwall.cjs',
    chunkFileNames: 'raftwall-[name].cjs',
    comments: false,
    // Cached code cannot use `import()`.
    dynamicImportInCjs: false,
    codeSplitting: { groups: [{ name: 'core', tags: ['$initial'] }] },
  },
});

const quickStatus = defineConfig({
  input: 'dist/quick-status.js',
  platform: 'node',
  output: { format: 'cjs', file: 'dist/quick-status.cjs', comments: false },
});

export default [quickStatus, program];
