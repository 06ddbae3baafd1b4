// Prints the network's policies as one line of JSON, and again after every change.
// Set FASTI_AUTOMERGE_URL to the WebSocket URL from `fasti feed automerge`.

import { connect } from 'fasti-client';

const calendar = await connect(process.env.FASTI_AUTOMERGE_URL);
let printed;

function show() {
  if (calendar.offices[0].state === 'revoked') {
    console.error('The URL was revoked.');
    process.exit(1);
  }
  // This script has no user to ask, and no drafts to lose.
  if (calendar.divergence) void calendar.reset();

  if (calendar.policies === printed) return;
  printed = calendar.policies;
  console.log(JSON.stringify({ url: calendar.url, document: { policies: printed } }));
}

calendar.subscribe(show);
show();
