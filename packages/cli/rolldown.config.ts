// Bundles the compiled program for bin/raftwall. One CommonJS file loads several times faster than its ES modules do.
import { defineConfig } from 'rolldown';

export default defineConfig({
  input: 'dist/index.js',
  platform: 'node',
  external: ['@raftwall/daemon/config'],
  output: {
    format: 'cjs',
    // Beside the modules, so that paths relative to `import.meta.url` stay the same.
    dir: 'dist',
    entryFileNames: 'raftwall.cjs',
    chunkFileNames: 'raftwall-[name].cjs',
    comments: false,
    codeSplitting: { groups: [{ name: 'core', tags: ['$initial'] }] },
  },
});
