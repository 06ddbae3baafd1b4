// The open apps of a generated history: stock automerge-repo clients, whose messages the history carries to and from its offices.
//
// apps.rs evaluates this script in a directory that has the packages. Each line of input is a command as JSON, such as
// ["receive", "Denver's app", "Denver", "42a1..."], and each line of output is its result.

import { createInterface } from 'node:readline';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { isDeepStrictEqual } from 'node:util';
import * as Automerge from '@automerge/automerge';
import { NetworkAdapter, Repo } from '@automerge/automerge-repo';

/** Each app also feeds its changes to further copies, in batches of these sizes. */
const BATCH_SIZES = [1, 2, 3, 5, 8, Infinity];

/** An app's connection to one office. */
class Link extends NetworkAdapter {
  /** The sync messages that the office has yet to get. */
  outbox = [];
  /** The heads in the office's last message. */
  officeHeads = [];

  isReady() {
    return true;
  }

  async whenReady() {}

  connect(peerId) {
    this.peerId = peerId;
  }

  disconnect() {}

  /** An office's peer ID starts with the URL of its document. */
  open(officeId) {
    if (this.officeId) this.emit('peer-disconnected', { peerId: this.officeId });
    this.outbox = [];
    this.officeId = officeId;
    this.url = officeId.split('/')[0];
    this.emit('peer-candidate', { peerId: officeId, peerMetadata: { isEphemeral: true } });
  }

  send({ type, documentId, data }) {
    if (this.url === `automerge:${documentId}`) this.outbox.push(data);
    else if (type === 'request') queueMicrotask(() => this.#deliver({ type: 'doc-unavailable', documentId }));
  }

  receive(data) {
    this.officeHeads = Automerge.decodeSyncMessage(data).heads;
    this.#deliver({ type: 'sync', documentId: this.url.replace('automerge:', ''), data });
  }

  #deliver(message) {
    this.emit('message', { ...message, senderId: this.officeId, targetId: this.peerId });
  }
}

/** A copy that gets an app's changes late, in another causal order, and in batches of one size. */
class BatchedCopy {
  doc = Automerge.init();

  constructor(size) {
    this.size = size;
  }

  catchUp(source) {
    const changes = inRandomOrder(Automerge.getChangesSince(source, Automerge.getHeads(this.doc)));
    while (changes.length > 0) [this.doc] = Automerge.applyChanges(this.doc, changes.splice(0, this.size));
  }
}

class App {
  repo = new Repo({});
  /** By office. */
  links = new Map();
  /** By URL: the `handle`, and its batched `copies`. Partitioned offices can serve different documents. */
  documents = new Map();

  constructor() {
    this.repo.networkSubsystem.on('peer', async ({ peerId }) => {
      const url = peerId.split('/')[0];
      const handle = await this.repo.find(url);
      if (!this.documents.has(url)) this.documents.set(url, { handle, copies: BATCH_SIZES.map((size) => new BatchedCopy(size)) });
    });
  }

  async link(office) {
    if (!this.links.has(office)) {
      this.links.set(office, new Link());
      this.repo.networkSubsystem.addNetworkAdapter(this.links.get(office));
      await settle();
    }
    return this.links.get(office);
  }
}

/** By name. */
const apps = new Map();
let randomState = 1;

const commands = {
  /** Starts an app without a copy. */
  start(name) {
    apps.set(name, new App());
  },

  async connect(name, office, officeId) {
    (await apps.get(name).link(office)).open(officeId);
  },

  async receive(name, office, hex) {
    (await apps.get(name).link(office)).receive(Uint8Array.from(Buffer.from(hex, 'hex')));
  },

  /** Takes the app's messages for an office. */
  async send(name, office) {
    await settle();
    const { outbox } = await apps.get(name).link(office);
    return outbox.splice(0).map((data) => Buffer.from(data).toString('hex'));
  },

  /** The app's copy of an office's document. `garbled` lists the live copies that differ from a fresh load. */
  look(name, office) {
    const app = apps.get(name);
    const { url } = app.links.get(office);
    const { handle, copies } = app.documents.get(url);
    const doc = handle.doc();
    const heads = Automerge.getHeads(doc).toSorted();
    const announced = [...app.links.values()].map((link) => link.officeHeads.toSorted());

    // No office sends a mix of two partitioned sides. A batch that has one can garble a value until their merge arrives.
    const isMix = !announced.some((officeHeads) => isDeepStrictEqual(officeHeads, heads));
    const live = [{ copy: 'the handle', shown: plain(doc) }];
    for (const copy of copies.filter(() => randomBelow(2) === 0)) {
      copy.catchUp(doc);
      if (!isMix) live.push({ copy: `batches of ${copy.size}`, shown: plain(copy.doc) });
    }

    const fresh = Automerge.load(Automerge.save(doc));
    const loaded = plain(fresh);
    Automerge.free(fresh);

    return {
      policies: plain(doc).policies,
      heads,
      hasLostChanges: heads.some((head) => !announced.flat().includes(head)),
      garbled: live.filter(({ shown }) => !isDeepStrictEqual(shown, loaded)).map(({ copy, shown }) => ({ copy, ...difference(shown, loaded) })),
    };
  },
};

/** Without storage, a repo answers a message through promises alone. */
async function settle() {
  await nextTurn();
  await nextTurn();
}

function plain(doc) {
  return JSON.parse(JSON.stringify(doc));
}

/** The first place at which two unequal values differ. */
function difference(shown, loaded, path = []) {
  const isObject = (value) => typeof value === 'object' && value !== null;
  if (!isObject(shown) || !isObject(loaded)) return { path, shown, loaded };

  const key = Object.keys({ ...shown, ...loaded }).find((name) => !isDeepStrictEqual(shown[name], loaded[name]));
  return difference(shown[key], loaded[key], [...path, key]);
}

/** Each change still follows its dependencies. */
function inRandomOrder(changes) {
  const waiting = new Map();
  for (const bytes of changes) {
    const { hash, deps } = Automerge.decodeChange(bytes);
    waiting.set(hash, { hash, deps, bytes });
  }

  const ordered = [];
  while (waiting.size > 0) {
    const ready = [...waiting.values()].filter(({ deps }) => !deps.some((hash) => waiting.has(hash)));
    const { hash, bytes } = ready[randomBelow(ready.length)];
    waiting.delete(hash);
    ordered.push(bytes);
  }
  return ordered;
}

/** Lehmer's generator, so that a history repeats. */
function randomBelow(limit) {
  randomState = (randomState * 48_271) % 2_147_483_647;
  return randomState % limit;
}

for await (const line of createInterface({ input: process.stdin })) {
  const [command, ...args] = JSON.parse(line);
  try {
    console.log(JSON.stringify({ result: await commands[command](...args) }));
  } catch (error) {
    console.log(JSON.stringify({ error: error.stack }));
  }
}
process.exit();
