// Values that no office has, and that return to a draft only when the user asks for that.
//
// They are a draft's unsent values after an erasure, which can contain erased text. Or they are values that the offices have lost, or that
// depend on those.

import type { Heads } from '@automerge/automerge';
import type { Copy } from './copy.js';
import type { Outcome } from './delivery.js';
import type { Draft } from './draft.js';
import { deleteDraft, type ReplacedRecord } from './draft-record.js';
import { entriesOf } from './history.js';
import type { Edit } from './model.js';
import { baseInCopy, hasPlace, hasValue } from './moving.js';
import { plain } from './reading.js';
import type { Store } from './storage.js';

/** @internal What a replaced draft needs from its calendar. */
export interface ReplacedDraftHost {
  store: Store;
  copy(): Copy;
  startDraft(base: Heads): Draft;
  onChange(): void;
}

export class ReplacedDraft {
  readonly #host: ReplacedDraftHost;
  readonly #record: ReplacedRecord;
  #unsent: readonly Edit[];
  /** The policy's version when the copy last lacked the lost values. */
  #checkedVersion?: number;

  /** @internal */
  constructor(host: ReplacedDraftHost, record: ReplacedRecord) {
    this.#host = host;
    this.#record = record;
    this.#unsent = record.edits.map(({ policy, path, value }) => ({ policy, path, value: plain(value) }));
  }

  /** The values to show to the user. */
  get unsent(): readonly Edit[] {
    return this.#unsent;
  }

  /** Whether the offices once had these values, and have lost them. They can be any user's. */
  get isLost(): boolean {
    return this.#record.lostEntries !== undefined;
  }

  /** The reason, if the draft was being submitted, or the lost change had one. */
  get reason(): string | undefined {
    return this.#record.reason;
  }

  /**
   * Moves the values into a new draft, which is not submitted yet. Call it only after the user has confirmed them. A value whose
   * policy or amendment no longer exists is deleted, and is `not_applied` in that draft's outcomes and in the result of its submit.
   */
  restore(): Draft {
    const copy = this.#host.copy();
    const restorable = this.#record.edits.filter((edit) => hasPlace(copy.policies, edit));
    const dropped = this.#record.edits.filter((edit) => !restorable.includes(edit));

    const draft = this.#host.startDraft(baseInCopy(copy, { ...this.#record, edits: restorable }));
    draft.restore(restorable, dropped.map((edit) => droppedOutcome(copy.policies, edit)));
    this.discard();
    return draft;
  }

  discard(): void {
    this.#record.edits = [];
    this.#unsent = [];
    deleteDraft(this.#host.store, this.#record.name);
    this.#host.onChange();
  }

  /** @internal Ends the offer of lost values once an office has them again, as when a partition heals. */
  discardIfRecovered(copy: Copy): void {
    const { edits, lostEntries } = this.#record;
    if (!lostEntries || edits.length === 0) return;
    const version = copy.policies[edits[0].policy]?.version;
    if (version === this.#checkedVersion) return;
    this.#checkedVersion = version;

    const entries = new Set(entriesOf(copy.readOnly));
    const hasEntries = lostEntries.every((entry) => entries.has(entry));
    if (hasEntries || edits.every((edit) => hasValue(copy.policies, edit))) this.discard();
  }
}

function droppedOutcome(policies: object, { policy, path }: Edit): Outcome {
  const missing = Object.hasOwn(policies, policy) ? path.slice(0, -1).join('/') : 'the policy';
  return { policy, field: path.join('/'), outcome: 'not_applied', reason: `${missing} no longer exists` };
}
