// A stock client in the test's own process, whose messages wait until the test delivers them.

import * as Automerge from '@automerge/automerge';
import { Repo } from '@automerge/automerge-repo';
import { WebSocketClientAdapter } from '@automerge/automerge-repo-network-websocket';
import { unansweredChanges } from './carry-over.mjs';

const json = (value) => JSON.parse(JSON.stringify(value));

export async function connect(url) {
  const adapter = new WebSocketClientAdapter(url);
  const repo = new Repo({ network: [adapter] });
  const { peerId } = await new Promise((resolve) => repo.networkSubsystem.once('peer', resolve));
  const handle = await repo.find(peerId);
  const [receive, late] = [adapter.receiveMessage.bind(adapter), []];
  adapter.receiveMessage = (bytes) => late.push(bytes);
  return {
    deliver: () => late.splice(0).forEach((bytes) => receive(bytes)),
    change: (edit) => handle.change((doc) => edit(doc.policies)),
    /** What an app shows. The library keeps it up to date with patches. */
    shown: () => json(handle.doc().policies),
    loaded: () => json(Automerge.load(Automerge.save(handle.doc())).policies),
    unanswered: () => unansweredChanges(handle.doc()).length,
  };
}
