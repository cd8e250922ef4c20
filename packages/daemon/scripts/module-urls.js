import { readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';

const OWN_MODULE = /^(?!.*\/node_modules\/)(.*\/packages\/[^/]+)\/dist\/(.*)$/;
const THREAD_SCRIPT = /new URL\('([^']+\.js)', import\.meta\.url\)/g;

const RESOLVER =
  "const __resolveUrl = (it) => require('node:url').pathToFileURL(require.resolve(it));";

const urlOf = (request) => `__resolveUrl('${request}')`;

/**
 * A plugin for rolldown. In a bundle, `import.meta.url` stays the URL of the original module, wherever its package is installed.
 * The URL of a thread's script becomes that of its bundle.
 *
 * @param {(script: string) => string} addThread returns the path from this bundle to that of the script
 * @returns {import('rolldown').Plugin}
 */
export function moduleUrls(addThread) {
  function handler(code, id) {
    const [, directory, path] = OWN_MODULE.exec(id);
    const { name } = JSON.parse(readFileSync(join(directory, 'package.json'), 'utf8'));
    // The name of each package resolves to its dist/index.js.
    const originalUrl = `new URL('${path}', ${urlOf(name)}).href`;
    return code
      .replace(THREAD_SCRIPT, (_, script) => urlOf(addThread(join(dirname(id), script))))
      .replaceAll('import.meta.url', originalUrl);
  }
  const filter = { id: OWN_MODULE, code: 'import.meta.url' };
  return { name: 'module-urls', intro: RESOLVER, transform: { filter, handler } };
}
