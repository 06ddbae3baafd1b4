// The user's draft: a clone of the network's document that stays in the browser until it is submitted.

import { type Heads, emptyChange, getHeads, saveSince } from '@automerge/automerge';
import { type AutomergeUrl, type DocHandle, Repo } from '@automerge/automerge-repo';
import { IndexedDBStorageAdapter } from '@automerge/automerge-repo-storage-indexeddb';
import type { Calendar } from './calendar';

/** The key in `localStorage` of the draft's `Origin`. */
const ORIGIN_KEY = 'draft';

/** It has no network, so the draft takes no newer changes, and no office sees it early. */
const drafts = new Repo({ storage: new IndexedDBStorageAdapter('fasti-drafts') });

/** What the app must remember beside the draft. */
interface Origin {
  /** The draft's own URL. Offices recognize a retry by it. */
  url: AutomergeUrl;
  /** The URL and the heads of the document that it was cloned from. */
  document: AutomergeUrl;
  base: Heads;
  policy: string;
}

export interface Submitted {
  outcomes: Outcome[];
  warnings: string[];
}

export interface Outcome {
  policy?: string;
  field?: string;
  outcome: 'applied' | 'pending' | 'conflict' | 'not_applied' | 'already_written';
  reason?: string;
}

export class Draft {
  private constructor(
    readonly handle: DocHandle<Calendar>,
    readonly origin: Origin,
  ) {}

  static async create(calendar: DocHandle<Calendar>, policy: string): Promise<Draft> {
    const handle = drafts.clone(calendar);
    const draft = new Draft(handle, { url: handle.url, document: calendar.url, base: getHeads(handle.doc()), policy });
    await draft.save();
    localStorage.setItem(ORIGIN_KEY, JSON.stringify(draft.origin));
    return draft;
  }

  /** The draft that an earlier page load has left. */
  static async load(): Promise<Draft | undefined> {
    const stored = localStorage.getItem(ORIGIN_KEY);
    if (!stored) return undefined;
    const origin: Origin = JSON.parse(stored);
    return new Draft(await drafts.find<Calendar>(origin.url), origin);
  }

  save(): Promise<void> {
    return drafts.flush([this.handle.documentId]);
  }

  /** Throws if the office is unreachable, or refuses the draft as a whole. A retry is always safe. */
  async submit(submitUrl: string, reason: string): Promise<Submitted> {
    // The last change's message is the reason.
    this.handle.update((doc) => emptyChange(doc, { message: reason }));
    // After a crash, the stored draft must have every change that an office has written.
    await this.save();

    const { url, document, base } = this.origin;
    const body = saveSince(this.handle.doc(), base) as Uint8Array<ArrayBuffer>;
    const response = await fetch(`${submitUrl}&document=${document}&draft=${url}`, { method: 'POST', body });
    const answer = await response.json();
    if (!response.ok) throw new Error(answer.detail);
    return answer;
  }

  discard(): void {
    localStorage.removeItem(ORIGIN_KEY);
    drafts.delete(this.handle.url);
  }
}
