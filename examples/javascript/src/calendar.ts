// The module's entry point: a copy of the network's document, with the drafts of it.

import type { Doc, Heads } from '@automerge/automerge';
import type { StorageAdapterInterface } from '@automerge/automerge-repo/slim';
import { Copy } from './copy.js';
import { revokedError } from './delivery.js';
import { Draft } from './draft.js';
import { loadRecords, newRecord, type OpenRecord, type ReplacedRecord, saveRecord } from './draft-record.js';
import { FastiError } from './error.js';
import { findLosses, recordOfLoss } from './lost-values.js';
import type { Conflict, NetworkDocument, Policies } from './model.js';
import { Observable, until } from './observable.js';
import { conflictsOf, isMixed } from './reading.js';
import { ReplacedDraft } from './replaced-draft.js';
import { type Divergence, type Office, Replica } from './replica.js';
import { Store } from './storage.js';

export interface ConnectOptions {
  /** A storage adapter of automerge-repo. With it, the copy and the drafts survive a reload. One calendar at a time can use it. */
  storage?: StorageAdapterInterface;
  /** Ends the wait for the first copy. */
  signal?: AbortSignal;
}

/**
 * Connects to one or several offices of a network, each by the `websocket` URL from `fasti feed automerge`. Resolves at once
 * if there is a stored copy, and otherwise when an office has sent one.
 */
export async function connect(websockets: string | readonly string[], { storage, signal }: ConnectOptions = {}): Promise<Calendar> {
  const urls = [websockets].flat();
  if (urls.length === 0) throw new TypeError("expected at least one office's URL");

  const store = await Store.open(storage);
  let calendar: Calendar | undefined;
  try {
    calendar = new Calendar(urls, store);
    await calendar.waitForCopy(undefined, signal);
    return calendar;
  } catch (error) {
    await (calendar ?? store).close();
    throw error;
  }
}

/** The network's adopted policies. It is read-only: edit a `draft()`. */
export class Calendar extends Observable {
  readonly #store: Store;
  readonly #replica: Replica;
  readonly #closing = new AbortController();
  #drafts: Draft[] = [];
  #replacedDrafts: ReplacedDraft[] = [];
  /** Stored drafts whose base the copy lacks, because the stored copy was lost. */
  #unopened: OpenRecord[];

  /** @internal */
  constructor(websockets: string[], store: Store) {
    super();
    this.#store = store;
    this.#replica = new Replica(websockets, store, (copy, old) => this.#switchTo(copy, old));
    this.#replica.subscribe(() => this.#update());
    store.subscribe(() => this.notify());

    const records = loadRecords(store);
    this.#unopened = records.filter((record) => record.kind === 'open');
    for (const record of records) {
      if (record.kind === 'replaced') this.#addReplacedDraft(record);
    }

    const checkpoints = this.#unopened.map(({ checkpoint }) => checkpoint);
    const stored = Copy.load(store, checkpoints);
    this.#replica.start(stored);
    this.#update();
    stored?.freeRestoredBases();
  }

  /** The adopted policies by ID, as frozen plain values. */
  get policies(): Policies {
    return this.#copy.policies;
  }

  /** The Automerge document, for functions that read its history. Changing it throws. */
  get doc(): Doc<NetworkDocument> {
    return this.#copy.readOnly;
  }

  /** The document's URL. It changes when the document is replaced. */
  get url(): string {
    return this.#copy.url;
  }

  /** The state of each connection, in the order of the URLs. */
  get offices(): Office[] {
    return this.#replica.connections.map((connection) => ({ address: connection.address, state: this.#replica.stateOf(connection) }));
  }

  /** Set while the copy has changes that no connected office has. Tell the user, and offer `reset()`. */
  get divergence(): Divergence | undefined {
    return this.#replica.divergence;
  }

  /** The drafts that are open or being submitted, including those from before a reload. */
  get drafts(): Draft[] {
    return this.#drafts.filter(({ state }) => state === 'open' || state === 'submitting');
  }

  /**
   * The values that the offices have lost, and then the unsent values of drafts that cannot continue, which may need those. Show them in
   * this order, and let the user restore or discard each.
   */
  get replacedDrafts(): ReplacedDraft[] {
    const offered = this.#replacedDrafts.filter(({ unsent }) => unsent.length > 0);
    return offered.sort((a, b) => Number(b.isLost) - Number(a.isLost));
  }

  /** Whether the storage has everything. */
  get isSaved(): boolean {
    return this.#store.isSaved;
  }

  /** Set once a write to the storage has failed. Drafts can still be submitted, but may not survive a reload. */
  get storageError(): Error | undefined {
    return this.#store.error;
  }

  /** The fields of a policy that have several adopted values. */
  conflicts(policy: string): Conflict[] {
    return conflictsOf(this.doc, policy);
  }

  /** Whether a policy combines edits of offices that are cut off from each other. No office has adopted those values, so tell the user. */
  isMixed(policy: string): boolean {
    return isMixed(this.doc, policy);
  }

  /** Starts a draft from the current policies. It is stored from its first change on. */
  draft(): Draft {
    return this.#startDraft(this.#copy.heads);
  }

  /** Replaces the copy with a fresh one from an office. The values that only the old copy has move to `replacedDrafts`. */
  async reset(): Promise<void> {
    this.#closing.signal.throwIfAborted();
    const old = this.#copy;
    this.#replica.downloadAgain();
    await this.waitForCopy(old, this.#closing.signal);
  }

  /** Disconnects, and resolves when the storage has everything. Stored drafts continue after the next `connect`. */
  async close(): Promise<void> {
    const cause = new FastiError('closed', 'the calendar is closed');
    this.#closing.abort(cause);
    this.#replica.close();
    for (const draft of this.#drafts) draft.end(cause);
    await this.#store.close();
  }

  /** @internal Waits for a copy other than `old`. Throws if no office can ever send one. */
  async waitForCopy(old: Copy | undefined, signal?: AbortSignal): Promise<void> {
    const { connections } = this.#replica;
    const hasCopy = (): boolean => this.#replica.copy !== old;
    await until(this.#replica, () => hasCopy() || connections.every(({ isFinal }) => isFinal), { signal });
    if (hasCopy()) return;

    const isWrongKind = connections.some(({ absence }) => absence === 'wrong-url');
    throw isWrongKind ? new FastiError('forbidden', "this URL was for an office's own document; create a new one with fasti feed automerge") : revokedError();
  }

  get #copy(): Copy {
    return this.#replica.copy!;
  }

  #update(): void {
    const copy = this.#replica.copy;
    if (!copy) return;

    const openable = this.#unopened.filter((record) => hasBase(copy, record));
    this.#unopened = this.#unopened.filter((record) => !openable.includes(record));
    for (const record of openable) this.#addDraft(record);

    for (const replaced of this.replacedDrafts) replaced.discardIfRecovered(copy);
    if (this.drafts.length === 0) copy.compact();
    this.notify();
  }

  /** All values are stored before the old copy is deleted, and listed before the app learns that their drafts have ended. */
  #switchTo(copy: Copy, old: Copy | undefined): void {
    if (old) this.#offerLostValues(old, copy);

    const stranded: Draft[] = [];
    for (const draft of this.drafts.filter(({ record }) => !hasBase(copy, record))) {
      const mayHaveErasedText = this.#replica.mayDifferByErasure(draft.record.document, copy.url);
      if (!mayHaveErasedText && draft.moveToCopy(copy)) continue;

      stranded.push(draft);
      const record = draft.reduceToValues(copy);
      if (record) this.#addReplacedDraft(record);
    }
    copy.store(this.#store);

    const cause = new FastiError('replaced', "the draft's document was replaced, or has lost changes that it needs; its unsent values are in calendar.replacedDrafts");
    for (const draft of stranded) draft.end(cause);
  }

  #offerLostValues(old: Copy, fresh: Copy): void {
    const mayBeErasure = this.#replica.mayDifferByErasure(old.url, fresh.url);
    for (const loss of findLosses(old, fresh)) {
      if (mayBeErasure && loss.isTotal) {
        const earlierOffers = this.replacedDrafts.filter(({ isLost, unsent }) => isLost && unsent[0].policy === loss.policy);
        for (const offer of earlierOffers) offer.discard();
        continue;
      }

      const record = recordOfLoss(old, fresh, loss);
      if (!record) continue;
      saveRecord(this.#store, record);
      this.#addReplacedDraft(record);
    }
  }

  #startDraft(base: Heads): Draft {
    this.#closing.signal.throwIfAborted();
    const draft = this.#addDraft(newRecord(this.#copy, base));
    // The caller gets the draft before any listener runs.
    queueMicrotask(() => this.notify());
    return draft;
  }

  #addDraft(record: OpenRecord): Draft {
    const host = { store: this.#store, replica: this.#replica, closing: this.#closing.signal };
    const draft = new Draft(host, record, this.#copy.clone(record.base, record.checkpoint));
    draft.subscribe(() => this.notify());
    this.#drafts = [...this.drafts, draft];
    return draft;
  }

  #addReplacedDraft(record: ReplacedRecord): void {
    const host = {
      store: this.#store,
      copy: () => this.#copy,
      startDraft: (base: Heads) => this.#startDraft(base),
      onChange: () => this.notify(),
    };
    this.#replacedDrafts = [...this.replacedDrafts, new ReplacedDraft(host, record)];
  }
}

function hasBase(copy: Copy, { document, base }: OpenRecord): boolean {
  return document === copy.url && copy.has(base);
}
