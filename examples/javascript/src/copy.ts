// The client's copy of one document, in memory and in storage.
//
// It is stored as a snapshot, followed by one chunk for each update. A stored draft is only its own changes, and a *checkpoint*: the
// position of the copy's last chunk when the draft began. Loading clones the copy as it passes that position. That takes milliseconds,
// whereas going back to earlier heads takes longer than loading the whole document.

import * as Automerge from '@automerge/automerge';
import type { NetworkDocument, Policies } from './model.js';
import { policiesOf } from './reading.js';
import { divideSlabs, LARGE_UPDATE_BYTES } from './slabs.js';
import { type Chunk, concat, type Log, type Store } from './storage.js';

export type Doc = Automerge.Doc<NetworkDocument>;

const LOG_PREFIX = 'copy-';
/** More chunks than this become one snapshot. */
const CHUNKS_MAX = 500;

export class Copy {
  /** Automerge refuses to change this object, because it is an outdated version that has the same content. */
  readOnly: Doc;
  #doc: Doc = Automerge.init({ freeze: true });
  #policies?: Policies;
  /** `undefined` until the copy is complete. */
  #log?: Log;
  /** Clones for stored drafts, by checkpoint. */
  readonly #restoredBases = new Map<number, Doc>();

  constructor(readonly url: string) {
    this.readOnly = this.#seal();
  }

  /** Loads the stored copy, unless it is missing or damaged. */
  static load(store: Store, checkpoints: number[]): Copy | undefined {
    const [id] = store.namesAfter(LOG_PREFIX).filter((name) => store.log(LOG_PREFIX + name).length > 0);
    if (!id) return undefined;

    const copy = new Copy(`automerge:${id}`);
    copy.#log = store.log(LOG_PREFIX + id);
    try {
      copy.#replay(copy.#log.takeChunks(), checkpoints);
    } catch {
      return undefined;
    }
    return copy.#doc.policies ? copy : undefined;
  }

  get policies(): Policies {
    return (this.#policies ??= policiesOf(this.#doc));
  }

  get heads(): Automerge.Heads {
    return Automerge.getHeads(this.#doc);
  }

  get checkpoint(): number {
    return this.#log?.position ?? 0;
  }

  has(heads: Automerge.Heads): boolean {
    const own = this.heads;
    const older = heads.filter((hash) => !own.includes(hash));
    return Automerge.hasHeads(this.#doc, older);
  }

  /** The changes that the given heads do not descend from. */
  changesAfter(heads: Automerge.Heads): Automerge.ChangeMetadata[] {
    const isCovered = this.heads.every((hash) => heads.includes(hash));
    return isCovered ? [] : Automerge.getChangesMetaSince(this.#doc, heads);
  }

  /** A writable clone at heads that the copy has. */
  clone(heads: Automerge.Heads, checkpoint = this.checkpoint): Doc {
    const candidates = [this.#doc, this.#restoredBases.get(checkpoint)];
    const ready = candidates.find((doc) => doc && Automerge.equals(Automerge.getHeads(doc), heads));
    return Automerge.clone(ready ?? Automerge.view(this.#doc, heads));
  }

  /** Call it once the stored drafts have their clones. */
  freeRestoredBases(): void {
    for (const base of this.#restoredBases.values()) Automerge.free(base);
    this.#restoredBases.clear();
  }

  nextMessage(sync: Automerge.SyncState): [Automerge.SyncState, Uint8Array | null] {
    return Automerge.generateSyncMessage(this.#doc, sync);
  }

  /** Applies an office's message, and stores its changes. Throws if Automerge refuses them. */
  receive(sync: Automerge.SyncState, message: Uint8Array): Automerge.SyncState {
    const before = this.heads;
    const [doc, nextSync] = Automerge.receiveSyncMessage(this.#doc, sync, message);
    this.#doc = doc;
    if (Automerge.equals(before, this.heads)) return nextSync;

    if (message.length >= LARGE_UPDATE_BYTES) divideSlabs(this.#doc);
    this.readOnly = this.#seal();
    this.#policies = undefined;
    this.#log?.append(Automerge.saveSince(this.#doc, before));
    return nextSync;
  }

  /** Deletes any other stored copy, which can have erased text, and stores this one from now on. */
  store(store: Store): void {
    if (!store.isEnabled) return;
    for (const id of store.namesAfter(LOG_PREFIX)) store.log(LOG_PREFIX + id).clear();
    this.#log = store.log(this.url.replace('automerge:', LOG_PREFIX));
    this.#log.append(Automerge.save(this.#doc));
  }

  /** Joins the stored chunks if there are many. That ends all checkpoints. */
  compact(): void {
    if (this.#log && this.#log.length > CHUNKS_MAX) this.#log.replace(Automerge.save(this.#doc));
  }

  /** Each call to Automerge takes time in proportion to the document, so the chunks between two checkpoints load together. */
  #replay(chunks: Chunk[], checkpoints: number[]): void {
    let batch: Uint8Array[] = [];
    for (const [index, { position, bytes }] of chunks.entries()) {
      batch.push(bytes);
      const isCheckpoint = checkpoints.includes(position);
      const isLarge = bytes.length >= LARGE_UPDATE_BYTES;
      const isLast = index === chunks.length - 1;
      if (!isCheckpoint && !isLarge && !isLast) continue;

      this.#doc = Automerge.loadIncremental(this.#doc, concat(batch));
      if (isLarge) divideSlabs(this.#doc);
      batch = [];
      if (isCheckpoint) this.#restoredBases.set(position, Automerge.clone(this.#doc));
    }
    this.readOnly = this.#seal();
  }

  /** Returns the current version, after making it outdated. Unlike `Automerge.view`, that does not read the document again. */
  #seal(): Doc {
    const outdated = this.#doc;
    [this.#doc] = Automerge.applyChanges(outdated, []);
    return outdated;
  }
}
