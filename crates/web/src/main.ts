import { mount } from 'svelte';
import App from './App.svelte';
import { explain } from './lib/api';
import { keepStoredOrder } from './lib/direction';
import { notices } from './lib/notices.svelte';
import { t } from './lib/texts';
import './style.css';
import './calendar/card.css';
import './settings/settings.css';

/** Not while somebody waits for the page. */
const WORKER_MS = 3000;

// Shows errors that no boundary catches. An event without an error is only a browser warning, as from a ResizeObserver.
// Showing a notice renders again, so a repeated error must not show another.
addEventListener('error', ({ error }) => {
  const text = `${t.frame.unexpected} (${explain(error)})`;
  if (error && !notices.all.some((notice) => notice.text === text)) notices.fail(text);
});

keepStoredOrder();
mount(App, { target: document.getElementById('page')! });

// Browsers allow it over HTTPS and on this machine alone. Without it all works, but opening the page without a connection.
setTimeout(() => navigator.serviceWorker?.register('/assets/worker.js', { scope: '/' }).catch(() => {}), WORKER_MS);
