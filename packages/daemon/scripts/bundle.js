// Bundles the compiled daemon for bin/raftwalld, and the script of each thread that it can start.
// Node.js needs seconds to find and link the same code as a thousand modules.
import { rmSync } from 'node:fs';
import { basename, join } from 'node:path';
import { build } from 'rolldown';
import { moduleUrls } from './module-urls.js';

const dist = join(import.meta.dirname, '../dist');
/** They find their native code beside their own files. */
const nativeModules = ['koffi', 'msgpackr-extract', 'level'];
/** `debug` uses it if it is installed, and only development tools install it. */
const optionalModules = ['supports-color'];
/** It grows while the bundles are built. */
const scripts = new Set([join(dist, 'main.js')]);

/** The path of a module's bundle below dist. Fault injection stays in `testing`, which no package has. */
function bundleOf(module, name = basename(module, '.js')) {
  const directory = module.startsWith(join(dist, 'testing')) ? 'testing' : 'bundle';
  return `${directory}/${name}.cjs`;
}

/** Code that a script imports later is named after its package, for stack traces. */
function chunkOf(script, lastModule) {
  const name = /.*\/(?:packages|node_modules)\/([^/]+)/.exec(lastModule)?.[1] ?? '[name]';
  return bundleOf(lastModule, `${basename(script, '.js')}-${name}`);
}

/** V8 keeps the source in memory. With a single character beyond Latin-1, it takes two bytes for each. */
function withoutWideCharacters(code) {
  return code.replace(
    /[\u0100-\uffff]/g,
    (it) => `\\u${it.charCodeAt(0).toString(16).padStart(4, '0')}`,
  );
}

function narrowChunks(_options, bundle) {
  for (const chunk of Object.values(bundle)) chunk.code = withoutWideCharacters(chunk.code);
}

function addThread(script) {
  scripts.add(script);
  return `../${bundleOf(script)}`;
}

rmSync(join(dist, 'bundle'), { recursive: true, force: true });
// The threads share no chunk, so each loads only its own code.
for (const script of scripts) {
  await build({
    input: script,
    cwd: join(dist, '../../..'),
    platform: 'node',
    external: [...nativeModules, ...optionalModules],
    plugins: [moduleUrls(addThread), { name: 'narrow-source', generateBundle: narrowChunks }],
    output: {
      // An ES module would run every getter of the built-in modules that it imports, and some of those load much code.
      format: 'cjs',
      strict: true,
      dir: dist,
      entryFileNames: bundleOf(script),
      chunkFileNames: (chunk) => chunkOf(script, chunk.moduleIds.at(-1) ?? script),
      // Cached code cannot use `import()`.
      dynamicImportInCjs: false,
      comments: false,
      // For stack traces, and for errors that are named after their class.
      keepNames: true,
    },
  });
}
