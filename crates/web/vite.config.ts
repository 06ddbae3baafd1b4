import { svelte } from '@sveltejs/vite-plugin-svelte';
import { defineConfig, type Plugin } from 'vite';

/** Names the lazy scripts in the page, so that the service worker caches them for offline use. */
const listLazyScripts: Plugin = {
  name: 'list-lazy-scripts',
  transformIndexHtml: (_, { bundle = {} }) =>
    Object.values(bundle)
      .filter((file) => file.type === 'chunk' && !file.isEntry && file.name !== 'page')
      .map((file) => file.fileName)
      .sort()
      .map((name) => ({ tag: 'meta', attrs: { name: 'fasti-script', content: `/${name}` }, injectTo: 'head' })),
};

// The build is committed, so it must be reproducible: no hashes, times or paths. src/page.rs in the API crate lists its
// files and adds their version. The Content-Security-Policy forbids inline code.
export default defineConfig({
  plugins: [svelte(), listLazyScripts],
  build: {
    target: 'es2022',
    outDir: process.env.FASTI_PAGE_OUT ?? 'dist',
    emptyOutDir: true,
    modulePreload: false,
    assetsInlineLimit: 0,
    cssCodeSplit: false,
    rollupOptions: {
      output: {
        // The entry only imports the group below, so Vite omits it.
        entryFileNames: 'assets/entry.js',
        // The policy views and the authors' forms share a script, which the bundler would name after any of its modules.
        chunkFileNames: ({ name, moduleIds }) => `assets/${moduleIds.some((id) => id.endsWith('/policies/text.ts')) ? 'terms' : name.toLowerCase()}.js`,
        assetFileNames: 'assets/page[extname]',
        codeSplitting: {
          groups: [
            // The first load is one script, so it takes one round trip.
            { name: 'page', tags: ['$initial'] },
            // The small modules that the calendar shares with other views would each become a script.
            { name: 'shared', test: /\/(src\/calendar|src\/lib|node_modules\/svelte)\//, minShareCount: 2 },
          ],
        },
      },
    },
  },
});
