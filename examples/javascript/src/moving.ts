// Moves a draft's unsent values to another base, when no office has the one that it was cloned from.

import { type ChangeMetadata, equals, type Heads, view } from '@automerge/automerge';
import type { Copy } from './copy.js';
import { headsWithEntries, headsWithout, originOf } from './history.js';
import type { Edit } from './model.js';
import { isMap, plain, valueAt } from './reading.js';

/** A value that a draft sets, with the Unix time in seconds at which its user last changed it. */
export interface TimedEdit extends Edit {
  time?: number;
}

/** A draft's unsent values, and the version that they started from. */
export interface Unsent {
  edits: TimedEdit[];
  /** The log entries that the draft's base had. */
  entries: string[];
  /** Whether an office has answered an earlier submit of the draft. */
  wasAnswered: boolean;
  /** Whether a value takes back a change that the offices have lost. */
  undoesLostChange?: boolean;
}

/**
 * The base for the values in a fresh copy. It prefers the version that the user started from. For example, Ann rewrites a text's first
 * section offline, while Bob corrects its last one. On the current version, her text would undo his correction. On her own, the office
 * merges the two.
 */
export function baseInCopy(copy: Copy, { edits, entries, wasAnswered, undoesLostChange }: Unsent): Heads {
  const original = headsWithEntries(copy.readOnly, new Set(entries));
  if (equals(original, copy.heads)) return copy.heads;
  const { policies } = view(copy.readOnly, original);

  // An erasure can have removed that version of the policy.
  const isMissing = edits.some((edit) => !hasPlace(policies, edit));
  // A value that undoes the draft's own earlier submit, or a lost change, would be no change there.
  const mayUndo = wasAnswered || undoesLostChange;
  const hasUndo = mayUndo && edits.some((edit) => hasValue(policies, edit));
  return isMissing || hasUndo ? copy.heads : original;
}

/**
 * A draft's base without the changes that the offices have lost. `undefined` if a value needs one of them: it is in a policy or an
 * amendment that such a change has added, or it undoes one.
 */
export function baseWithout(copy: Copy, base: Heads, lost: readonly ChangeMetadata[], { edits, wasAnswered }: Omit<Unsent, 'entries'>): Heads | undefined {
  const heads = headsWithout(copy.readOnly, base, lost);
  const { policies } = view(copy.readOnly, heads);
  const affected = new Set(lost.map((change) => originOf(change).policy));

  const mayUndo = (edit: Edit): boolean => wasAnswered || affected.has(edit.policy);
  const isUndo = (edit: Edit): boolean => mayUndo(edit) && hasValue(policies, edit);
  return edits.every((edit) => hasPlace(policies, edit) && !isUndo(edit)) ? heads : undefined;
}

/** Whether the policies have the map that holds an edit's value. */
export function hasPlace(policies: object, edit: Edit): boolean {
  return isMap(parentOf(policies, edit));
}

export function hasValue(policies: object, { policy, path, value }: Edit): boolean {
  return equals(plain(valueAt(policies, [policy, ...path])), plain(value));
}

export function apply(policies: object, edit: Edit): void {
  const parent = parentOf(policies, edit) as Record<string, unknown>;
  const key = edit.path.at(-1) ?? edit.policy;
  if (edit.value === undefined) delete parent[key];
  else parent[key] = edit.value;
}

function parentOf(policies: object, { policy, path }: Edit): unknown {
  return valueAt(policies, [policy, ...path].slice(0, -1));
}
