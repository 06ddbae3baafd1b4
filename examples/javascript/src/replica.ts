// Keeps a copy of the current document in sync with the offices that serve it.
//
// It drives Automerge's sync protocol itself. A `Repo` would take a slow office for one that lacks the document, let the app change
// the copy, and request a document from an office that is behind.

import { type ChangeMetadata, type Heads, initSyncState } from '@automerge/automerge';
import { Connection, type Session } from './connection.js';
import { Copy } from './copy.js';
import { Observable } from './observable.js';
import type { Store } from './storage.js';
import { Succession } from './succession.js';

/** Offices are briefly behind each other in ordinary use. Only a longer difference is reported. */
export const DIVERGENCE_DELAY_MS = 10_000;

/**
 * - `connecting`: the copy does not have this office's changes yet.
 * - `connected`: the copy follows this office.
 * - `offline`: the office is unreachable.
 * - `unavailable`: the office cannot serve the document now, for example while it builds it.
 * - `behind`: the office still serves a replaced document.
 * - `other-document`: the office serves a document that is not known to be older or newer.
 * - `revoked`: the office does not accept the URL. This is final.
 * - `wrong-url`: the URL is for an office's own document, which only older releases have. This is final.
 */
export type OfficeState = 'connecting' | 'connected' | 'offline' | 'unavailable' | 'behind' | 'other-document' | 'revoked' | 'wrong-url';

export interface Office {
  /** Its URL without the secret. */
  address: string;
  state: OfficeState;
}

/** The copy has changes that no connected office has. */
export interface Divergence {
  /** `other-document` means that no reachable office serves the copy's document at all. */
  cause: 'missing-changes' | 'other-document';
  /** The changes that the offices lack. Empty with `other-document`. */
  changes: ChangeMetadata[];
}

/** @internal */
export class Replica extends Observable {
  readonly connections: Connection[];
  /** It stays until its successor is complete. */
  copy?: Copy;
  divergence?: Divergence;
  readonly #succession: Succession;
  readonly #onNewCopy: (copy: Copy, old: Copy | undefined) => void;
  /** A copy that is not complete yet. */
  #download?: Copy;
  #divergenceTimer?: ReturnType<typeof setTimeout>;

  constructor(websockets: readonly string[], store: Store, onNewCopy: (copy: Copy, old: Copy | undefined) => void) {
    super();
    this.#succession = new Succession(store.log('succession'));
    this.#onNewCopy = onNewCopy;
    this.connections = websockets.map((websocket) => {
      const connection: Connection = new Connection(websocket, {
        joined: (session, isAnnounced) => {
          this.#succession.noteErasures(session.document, session.erasures);
          this.#succession.observe(connection.address, session.document, isAnnounced);
          this.#update();
        },
        received: (session, message) => this.#receive(session, message),
        left: () => this.#update(),
      });
      return connection;
    });
  }

  start(stored: Copy | undefined): void {
    this.copy = stored;
    for (const connection of this.connections) connection.open();
  }

  close(): void {
    clearTimeout(this.#divergenceTimer);
    for (const connection of this.connections) connection.close();
  }

  stateOf({ address, session, absence }: Connection): OfficeState {
    if (!session) return absence;
    if (session.isIncompatible) return 'other-document';
    if (session.document === this.#succession.current) return session.hasCaughtUp ? 'connected' : 'connecting';
    return this.#succession.isBehind(address, session.document) ? 'behind' : 'other-document';
  }

  /** Whether one document can have text that was erased from another. */
  mayDifferByErasure(one: string, other: string): boolean {
    return this.#succession.mayDifferByErasure(one, other);
  }

  /** If no connected office has all of a version, as in a partition: the changes that the first one lacks. Otherwise none. */
  changesInTheWay(version: Heads): ChangeMetadata[] {
    const copy = this.copy!;
    const theirHeads = this.#inState('connected').map(({ session }) => session!.heads!);
    if (!theirHeads.every((heads) => copy.has(heads))) return [];

    const lacking = theirHeads.map((heads) => copy.changesAfter(heads));
    const isInTheWay = (changes: ChangeMetadata[]): boolean => changes.some(({ hash }) => version.includes(hash));
    return lacking.length > 0 && lacking.every(isInTheWay) ? lacking[0] : [];
  }

  /** Starts to download a fresh copy. If no office serves the current document, it takes one that an office does serve. */
  downloadAgain(): void {
    const isServed = this.connections.some(({ session }) => serves(session, this.#succession.current));
    if (this.#download && isServed) return;

    const [other] = this.#inState('other-document');
    if (other && !isServed) this.#succession.adopt(other.address, other.session!.document);

    this.#setDownload(new Copy(this.#succession.current!));
    this.#update();
  }

  #inState(state: OfficeState): Connection[] {
    return this.connections.filter((connection) => this.stateOf(connection) === state);
  }

  #receive(session: Session, message: Uint8Array): void {
    const target = this.#download ?? this.copy;
    if (!target || !session.sync || session.isIncompatible) return;

    try {
      session.sync = target.receive(session.sync, message);
      session.heads = session.sync.theirHeads ?? [];
      session.hasCaughtUp ||= session.heads.length > 0 && target.has(session.heads);
    } catch {
      session.isIncompatible = true;
    }

    if (target === this.#download && session.hasCaughtUp) {
      const old = this.copy;
      this.copy = target;
      this.#download = undefined;
      this.#onNewCopy(target, old);
    }
    this.#update();
  }

  /** Does whatever the current state requires, after any event. */
  #update(): void {
    const wanted = this.#succession.current;
    const target = this.#download ?? this.copy;
    if (wanted && wanted !== target?.url) this.#setDownload(wanted === this.copy?.url ? undefined : new Copy(wanted));

    this.#sendMessages();
    this.#watchDivergence();
    this.notify();
  }

  /** An office remembers what it has sent on a socket, so a sync with another copy needs a new one. */
  #setDownload(download: Copy | undefined): void {
    this.#download = download;
    for (const connection of this.connections) {
      if (connection.session?.sync) connection.open();
    }
  }

  #sendMessages(): void {
    const target = this.#download ?? this.copy;
    if (!target) return;

    let sources = this.connections.filter(({ session }) => serves(session, target.url));
    if (this.#download) {
      // Each office would send the whole document.
      const started = sources.filter(({ session }) => session?.sync);
      sources = started.length > 0 ? started : sources.slice(0, 1);
    }

    for (const connection of sources) {
      const session = connection.session!;
      const [sync, message] = target.nextMessage(session.sync ?? initSyncState());
      session.sync = sync;
      if (message) connection.send(message);
    }
  }

  #watchDivergence(): void {
    const found = this.#findDivergence();
    if (!found) {
      clearTimeout(this.#divergenceTimer);
      this.#divergenceTimer = undefined;
      this.divergence = undefined;
    } else if (this.divergence) {
      this.divergence = found;
    } else {
      this.#divergenceTimer ??= setTimeout(() => {
        this.divergence = this.#findDivergence();
        this.notify();
      }, DIVERGENCE_DELAY_MS);
    }
  }

  #findDivergence(): Divergence | undefined {
    // An office that is still connecting may have the changes.
    const copy = this.copy;
    if (!copy || this.#inState('connecting').length > 0) return undefined;

    const connected = this.#inState('connected');
    if (connected.length === 0) {
      const isElsewhere = this.#inState('other-document').length > 0;
      return isElsewhere ? { cause: 'other-document', changes: [] } : undefined;
    }

    const theirHeads = connected.flatMap(({ session }) => session?.heads ?? []);
    const changes = copy.has(theirHeads) ? copy.changesAfter(theirHeads) : [];
    return changes.length > 0 ? { cause: 'missing-changes', changes } : undefined;
  }
}

function serves(session: Session | undefined, document: string | undefined): boolean {
  return session !== undefined && session.document === document && !session.isIncompatible;
}
