// Reads which log entries a document's changes derive from, and finds its earlier versions.

import { type ChangeMetadata, type Doc, getChangesMetaSince, type Heads } from '@automerge/automerge';
import type { NetworkDocument } from './model.js';

/** The message of an office's change. */
export interface Origin {
  policy?: string;
  /** The hash of its log entry, which is the same in every document. The first change and merge changes have none. */
  entry?: string;
  reason?: string;
}

/** Empty for a draft's change. */
export function originOf({ message }: ChangeMetadata): Origin {
  try {
    return JSON.parse(message ?? '') ?? {};
  } catch {
    return {};
  }
}

/** The hashes of the log entries from which a document's changes derive, after the given heads. */
export function entriesOf(doc: Doc<NetworkDocument>, after: Heads = []): string[] {
  return getChangesMetaSince(doc, after).flatMap((change) => originOf(change).entry ?? []);
}

/** The latest version that derives only from the given log entries. */
export function headsWithEntries(doc: Doc<NetworkDocument>, entries: ReadonlySet<string>): Heads {
  return headsWhere(doc, (change) => {
    const { entry } = originOf(change);
    return entry === undefined || entries.has(entry);
  });
}

/** The latest version within `heads` that has none of the given changes. */
export function headsWithout(doc: Doc<NetworkDocument>, heads: Heads, changes: readonly ChangeMetadata[]): Heads {
  const excluded = new Set([...changes, ...getChangesMetaSince(doc, heads)].map(({ hash }) => hash));
  return headsWhere(doc, ({ hash }) => !excluded.has(hash));
}

/** The latest version in which every change passes the test. */
function headsWhere(doc: Doc<NetworkDocument>, test: (change: ChangeMetadata) => boolean): Heads {
  const included = new Set<string>();
  const heads = new Set<string>();

  // Each change follows its dependencies.
  for (const change of getChangesMetaSince(doc, [])) {
    const { hash, deps } = change;
    if (!test(change) || !deps.every((dep) => included.has(dep))) continue;

    included.add(hash);
    heads.add(hash);
    for (const dep of deps) heads.delete(dep);
  }
  return [...heads].sort();
}
