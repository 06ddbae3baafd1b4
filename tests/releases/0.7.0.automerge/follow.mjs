// Prints the network's document as one line of JSON, and again after every change.
// Set FASTI_AUTOMERGE_URL to the WebSocket URL from `fasti feed automerge --network`.

import { Repo } from '@automerge/automerge-repo';
import { WebSocketClientAdapter } from '@automerge/automerge-repo-network-websocket';

const RETRY_MS = 1000;
const office = new WebSocketClientAdapter(process.env.FASTI_AUTOMERGE_URL, RETRY_MS);
const repo = new Repo({ network: [office] });
let calendar;

function show() {
  const printable = (key, value) => (typeof value === 'bigint' ? String(value) : value);
  console.log(JSON.stringify({ url: calendar.url, document: calendar.doc() }, printable));
}

// An office's peer ID starts with the document's URL. That changes after an erasure, so delete the previous copy.
repo.networkSubsystem.on('peer', async ({ peerId }) => {
  const found = await repo.find(peerId.split('/')[0]).catch(console.error);
  if (!found || found === calendar) return;
  if (calendar) {
    calendar.off('change', show);
    repo.delete(calendar.url);
  }
  calendar = found;
  calendar.on('change', show);
  show();
});
