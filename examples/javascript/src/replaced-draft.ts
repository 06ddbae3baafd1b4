// The unsent values of a draft whose document was replaced.
//
// They can contain erased text, so they return to a draft only when the user asks for that.

import { type Doc, equals, getChangesMetaSince, type Heads, view } from '@automerge/automerge';
import type { Copy } from './copy.js';
import type { Outcome } from './delivery.js';
import type { Draft } from './draft.js';
import { deleteDraft, type ReplacedRecord } from './draft-record.js';
import type { Edit, NetworkDocument } from './model.js';
import { entryOf, isMap, plain, valueAt } from './reading.js';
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

  /** @internal */
  constructor(host: ReplacedDraftHost, record: ReplacedRecord) {
    this.#host = host;
    this.#record = record;
  }

  /** The values to show to the user. */
  get unsent(): readonly Edit[] {
    return this.#record.edits;
  }

  /** The reason, if the draft was being submitted. */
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

    const draft = this.#host.startDraft(this.#chooseBase(copy, restorable));
    // A change for each value keeps them within the limit on one change.
    for (const edit of restorable) draft.change(({ policies }) => apply(policies, edit));
    draft.reportDropped(dropped.map((edit) => droppedOutcome(copy.policies, edit)));
    this.discard();
    return draft;
  }

  discard(): void {
    this.#record.edits = [];
    deleteDraft(this.#host.store, this.#record.name);
    this.#host.onChange();
  }

  /**
   * Prefers the version that the user started from. For example, Ann rewrites a text's first section offline, while Bob corrects its
   * last one. On the current version, her text would undo his correction. On her own, the office merges the two.
   */
  #chooseBase(copy: Copy, edits: Edit[]): Heads {
    const original = headsWithEntries(copy.readOnly, new Set(this.#record.entries));
    if (equals(original, copy.heads)) return copy.heads;
    const { policies } = view(copy.readOnly, original);

    const isUnchanged = edits.every(({ policy }) => policies[policy]?.version === copy.policies[policy]?.version);
    // An erasure can have removed that version of the policy.
    const isMissing = edits.some((edit) => !hasPlace(policies, edit));
    // A value that undoes the draft's own earlier submit would be no change there.
    const isUndo = (edit: Edit): boolean => equals(plain(valueAt(policies, [edit.policy, ...edit.path])), edit.value);
    const hasUndo = this.#record.wasAnswered && edits.some(isUndo);

    return isUnchanged || isMissing || hasUndo ? copy.heads : original;
  }
}

/** The latest version that derives only from the given log entries. Entries keep their hashes in every document. */
function headsWithEntries(doc: Doc<NetworkDocument>, entries: Set<string>): Heads {
  const included = new Set<string>();
  const heads = new Set<string>();

  // Each change follows its dependencies.
  for (const { hash, deps, message } of getChangesMetaSince(doc, [])) {
    const entry = entryOf(message);
    const isKnown = entry === undefined || entries.has(entry);
    if (!isKnown || !deps.every((dep) => included.has(dep))) continue;

    included.add(hash);
    heads.add(hash);
    for (const dep of deps) heads.delete(dep);
  }
  return [...heads].sort();
}

/** The map that holds an edit's value. */
function parentOf(policies: object, { policy, path }: Edit): unknown {
  return valueAt(policies, [policy, ...path].slice(0, -1));
}

function hasPlace(policies: object, edit: Edit): boolean {
  return isMap(parentOf(policies, edit));
}

function droppedOutcome(policies: object, { policy, path }: Edit): Outcome {
  const missing = Object.hasOwn(policies, policy) ? path.slice(0, -1).join('/') : 'the policy';
  return { policy, field: path.join('/'), outcome: 'not_applied', reason: `${missing} no longer exists` };
}

function apply(policies: object, edit: Edit): void {
  const parent = parentOf(policies, edit) as Record<string, unknown>;
  const key = edit.path.at(-1) ?? edit.policy;
  if (edit.value === undefined) delete parent[key];
  else parent[key] = edit.value;
}
