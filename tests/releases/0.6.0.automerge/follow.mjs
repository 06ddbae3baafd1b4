// Prints a node's policy calendar as one line of JSON, and again after every change. See docs/automerge.md.

import { Repo } from '@automerge/automerge-repo';
import { WebSocketClientAdapter } from '@automerge/automerge-repo-network-websocket';

const RETRY_MS = 1000;
const node = new WebSocketClientAdapter(process.env.FASTI_AUTOMERGE_URL, RETRY_MS);
const repo = new Repo({ network: [node] });
let calendar;

function show() {
  const printable = (key, value) => (typeof value === 'bigint' ? String(value) : value);
  console.log(JSON.stringify({ url: calendar.url, document: calendar.doc() }, printable));
}

// The node's peer ID is the URL of its current document. It changes after an erasure, so delete the previous copy.
repo.networkSubsystem.on('peer', async ({ peerId: url }) => {
  const found = await repo.find(url).catch(console.error);
  if (!found || found === calendar) return;
  if (calendar) {
    calendar.off('change', show);
    repo.delete(calendar.url);
  }
  calendar = found;
  calendar.on('change', show);
  show();
});
