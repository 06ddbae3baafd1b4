// Decides which document is the current one when offices serve different ones.
//
// A document's URL is a hash, so two URLs have no order. The only evidence is an office that served one document and now serves
// another. The client therefore moves on only together with an office that served its current document, and stores what it saw.

import type { Log } from './storage.js';

interface Observations {
  current?: string;
  /** The documents that an office has moved on from. */
  replaced: string[];
  /** The newest document that each office has served, by its address. */
  newest: Record<string, string>;
  /** The digest of each document's erasures. */
  erasures: Record<string, string>;
}

export class Succession {
  readonly #log: Log;
  readonly #seen: Observations;

  constructor(log: Log) {
    this.#log = log;
    this.#seen = { replaced: [], newest: {}, erasures: {}, ...log.takeRecord<Observations>() };
  }

  get current(): string | undefined {
    return this.#seen.current;
  }

  /** Whether an office serves a replaced document, and has not served the current one yet. */
  isBehind(office: string, document: string): boolean {
    return this.#seen.replaced.includes(document) && this.#seen.newest[office] !== this.current;
  }

  /** Whether one document can have text that was erased from another. */
  mayDifferByErasure(one: string, other: string): boolean {
    const { erasures } = this.#seen;
    const isSame = erasures[one] !== undefined && erasures[one] === erasures[other];
    return one !== other && !isSame;
  }

  noteErasures(document: string, digest: string | undefined): void {
    if (digest === undefined || this.#seen.erasures[document] === digest) return;
    this.#seen.erasures[document] = digest;
    this.#log.writeRecord(this.#seen);
  }

  /** Notes the document that an office serves. `isAnnounced` means that it ended the previous connection to replace its document. */
  observe(office: string, document: string, isAnnounced: boolean): void {
    const previous: string | undefined = this.#seen.newest[office];
    if (previous === document) return;

    // An office returns to a replaced document only when it is restored from a backup. A running one only moves forward, so its
    // announcement corrects us: we had taken a restored office's unknown document for a newer one, and that office has caught up.
    const isReplaced = this.#seen.replaced.includes(document);
    const hasLeftCurrent = previous === this.current;
    if (isReplaced && !(hasLeftCurrent && isAnnounced)) return;

    this.#seen.newest[office] = document;
    if (previous && !this.#seen.replaced.includes(previous)) this.#seen.replaced.push(previous);
    if (hasLeftCurrent) this.#makeCurrent(document);
    this.#log.writeRecord(this.#seen);
  }

  /** Follows an office's document without evidence that it is newer. */
  adopt(office: string, document: string): void {
    this.#seen.newest[office] = document;
    this.#makeCurrent(document);
    this.#log.writeRecord(this.#seen);
  }

  #makeCurrent(document: string): void {
    this.#seen.current = document;
    this.#seen.replaced = this.#seen.replaced.filter((replaced) => replaced !== document);
  }
}
