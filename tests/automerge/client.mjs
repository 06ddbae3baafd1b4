// A stock client with storage on disk. editing.mjs runs it beside a copy of release 0.6's carry-over.mjs, and calls `commands`.
// Usage: client.mjs DIRECTORY [URL]. Without a URL, it stays offline.

import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import * as Automerge from '@automerge/automerge';
import { Repo } from '@automerge/automerge-repo';
import { WebSocketClientAdapter } from '@automerge/automerge-repo-network-websocket';
import { NodeFSStorageAdapter } from '@automerge/automerge-repo-storage-nodefs';
import { carryOver, unansweredChanges } from './carry-over.mjs';

const RETRY_MS = 500;
const [directory, nodeUrl] = process.argv.slice(2);
const urlFile = `${directory}.url`;
const storage = new NodeFSStorageAdapter(directory);
// The repo's own save can rewrite the file of a flush. If the test kills the client then, that file is empty.
const save = storage.save.bind(storage);
let saved = Promise.resolve();
storage.save = (key, bytes) => (saved = saved.then(() => save(key, bytes)));
const repo = new Repo({ storage });
const returned = [];
let handle = existsSync(urlFile) ? await repo.find(readFileSync(urlFile, 'utf8')) : undefined;

repo.networkSubsystem.on('peer', async ({ peerId }) => {
  const [old, found] = [handle, await repo.find(peerId)];
  if (found === old) return;
  if (old) returned.push(...carryOver(old.doc(), found));
  await repo.flush([found.documentId]);
  writeFileSync(urlFile, found.url);
  handle = found;
  if (old) repo.delete(old.url);
});

if (nodeUrl) {
  const adapter = new WebSocketClientAdapter(nodeUrl, RETRY_MS);
  // The stock handler throws if a killed node resets a connection that is being opened.
  adapter.onError = () => {};
  repo.networkSubsystem.addNetworkAdapter(adapter);
}

/** Every value that any change ever wrote, uncompressed. Text has one operation for each character, so values are joined. */
function history(doc) {
  const changes = Automerge.getAllChanges(doc).map(Automerge.decodeChange);
  return changes.flatMap(({ ops }) => ops.map((op) => `${op.key ?? ''}${op.value ?? ''}`)).join('');
}

const commands = {
  url: () => handle.url,
  document: () => handle.doc(),
  load: (bytes) => Automerge.load(Uint8Array.from(bytes)),
  unanswered: () => unansweredChanges(handle.doc()).length,
  returned: () => returned,
  async change(source, options) {
    handle.change((doc) => (0, eval)(source)(doc.policies), options);
    const { hash } = Automerge.decodeChange(Automerge.getLastLocalChange(handle.doc()));
    await repo.flush([handle.documentId]);
    await saved;
    return hash;
  },
  async savedHistory() {
    await repo.flush([handle.documentId]);
    return history(Automerge.load(await repo.storageSubsystem.loadDocData(handle.documentId)));
  },
};

process.on('disconnect', () => process.exit());
process.on('message', async ([name, ...args]) => {
  try {
    process.send({ result: await commands[name](...args) });
  } catch (error) {
    process.send({ error: error.stack });
  }
});
process.send({});
