// Bundles the app, serves it on loopback, and prints the address to open.

import { context } from 'esbuild';

const offices = process.argv.slice(2);
const isWebSocket = (url) => /^wss?:\/\//.test(url) && URL.canParse(url);
if (offices.length === 0 || !offices.every(isWebSocket)) {
  console.error("Usage: npm start -- 'ws://...' ['ws://...'], with each office's URL from `fasti feed automerge --edit`");
  process.exit(2);
}

const bundler = await context({
  entryPoints: ['index.html', 'style.css', 'app.ts'],
  loader: { '.html': 'copy' },
  bundle: true,
  format: 'esm',
  // Selects the build of Automerge that includes its WebAssembly, so no plugin is needed.
  conditions: ['webpack'],
  // The client is linked from ../javascript, which has its own copy of Automerge. This bundles only the app's.
  alias: { '@automerge/automerge': '@automerge/automerge', '@automerge/automerge-repo': '@automerge/automerge-repo' },
  outdir: 'dist',
  write: false,
});

// The browser keeps its copy by origin, so the default port is fixed.
const { port } = await bundler.serve({ host: '127.0.0.1', port: Number(process.env.PORT ?? 5377) });

// Browsers never send a fragment. The server therefore has no secret that another site or local user could fetch.
console.log(`Open http://127.0.0.1:${port}/#${offices.map((url) => new URL(url)).join(',')}`);
