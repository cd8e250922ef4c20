import { join } from 'node:path';
import { defineConfig } from 'vite';

/** The page needs `light-dark()` and `<dialog>`; nothing is made over for older browsers. */
const BROWSERS = ['chrome123', 'firefox120', 'safari17.5'];

export default defineConfig({
  root: join(import.meta.dirname, 'src/page'),
  logLevel: 'warn',
  build: {
    outDir: join(import.meta.dirname, 'dist/site'),
    emptyOutDir: true,
    target: BROWSERS,
    cssTarget: BROWSERS,
    // `data:` would need a weaker content security policy.
    assetsInlineLimit: 0,
    // Of the libraries in the bundle.
    license: { fileName: 'LICENSE.md' },
    modulePreload: false,
    reportCompressedSize: false,
    rolldownOptions: {
      // Names that `src/index.ts` knows.
      output: { entryFileNames: 'app.js', assetFileNames: '[name][extname]' },
    },
  },
});
