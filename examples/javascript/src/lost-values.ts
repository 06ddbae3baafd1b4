// Finds the values that only an old copy has, before a fresh one takes its place.
//
// An office that is restored from a backup can have lost an edit that it had acknowledged. The app's copy is then the only record.

import { type ChangeMetadata, equals, getChangesMetaSince, view } from '@automerge/automerge';
import type { Copy } from './copy.js';
import { newName, type ReplacedRecord } from './draft-record.js';
import { entriesOf, headsWithout, originOf } from './history.js';
import type { Json } from './model.js';
import { hasValue, type TimedEdit } from './moving.js';
import { isMap, plain } from './reading.js';

/** The changes of one policy whose entries the fresh copy lacks. */
export interface Loss {
  policy: string;
  /** Each follows its dependencies. */
  changes: ChangeMetadata[];
  /** Whether they are all of the policy's changes, as after its erasure. */
  isTotal: boolean;
}

export function findLosses(old: Copy, fresh: Copy): Loss[] {
  const kept = new Set(entriesOf(fresh.readOnly));
  const byPolicy = new Map<string, Loss>();

  for (const change of getChangesMetaSince(old.readOnly, [])) {
    const { policy, entry } = originOf(change);
    if (policy === undefined || entry === undefined) continue;

    const loss = byPolicy.get(policy) ?? { policy, changes: [], isTotal: true };
    byPolicy.set(policy, loss);
    if (kept.has(entry)) loss.isTotal = false;
    else loss.changes.push(change);
  }
  return [...byPolicy.values()].filter(({ changes }) => changes.length > 0);
}

/** The values that the lost changes have set, as a draft to offer. `undefined` if the fresh copy has them all. */
export function recordOfLoss(old: Copy, fresh: Copy, { policy, changes }: Loss): ReplacedRecord | undefined {
  const hashes = changes.map(({ hash }) => hash);
  const base = headsWithout(old.readOnly, hashes, changes);
  const before = editableMembers(old, base, policy);
  const after = editableMembers(old, hashes, policy);

  const last = changes.at(-1)!;
  const changed = differences(before, after, []).map(({ path, value }): TimedEdit => ({ policy, path, value, time: last.time }));
  const edits = changed.filter((edit) => !hasValue(fresh.policies, edit));
  if (edits.length === 0) return undefined;

  const newer = new Set(entriesOf(old.readOnly, base));
  return {
    kind: 'replaced',
    name: newName(),
    created: Date.now(),
    edits,
    reason: originOf(last).reason,
    entries: entriesOf(old.readOnly).filter((entry) => !newer.has(entry)),
    wasAnswered: false,
    lostEntries: changes.map((change) => originOf(change).entry!),
  };
}

function editableMembers(copy: Copy, heads: string[], id: string): unknown {
  const { policies } = view(copy.readOnly, heads);
  if (!Object.hasOwn(policies, id)) return undefined;
  const { terms, amendments, status } = policies[id];
  return plain({ terms, amendments, status });
}

/** The innermost values that differ. */
function differences(before: unknown, after: unknown, path: string[]): Pick<TimedEdit, 'path' | 'value'>[] {
  if (!isMap(before) || !isMap(after)) return equals(before, after) ? [] : [{ path, value: after as Json | undefined }];

  const keys = new Set([...Object.keys(before), ...Object.keys(after)]);
  return [...keys].flatMap((key) => differences(before[key], after[key], [...path, key]));
}
