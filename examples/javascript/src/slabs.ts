// Works around the memory that Automerge wastes when it inserts into a large block of values (see docs/upstream.md).
//
// Automerge keeps all values in *slabs*, ordered by their objects, and a load creates one huge slab. An insertion copies the rest of
// its slab, and the first part keeps its whole allocation. An update inserts in ascending order, so a few dozen edits of a large
// document would exhaust WebAssembly's memory. In descending order, each insertion copies only one policy.

import * as Automerge from '@automerge/automerge';
import type { NetworkDocument } from './model.js';

/** Fewer bytes leave no slab that is worth dividing. */
export const LARGE_UPDATE_BYTES = 128 * 1024;

const ROLL_BACK = new Error('the edits have served their purpose');

interface Insertion {
  /** The counter of the object's ID. */
  position: number;
  insert(): void;
}

/** Gives each policy and each policy's text a slab of its own, through edits that it then rolls back. */
export function divideSlabs(doc: Automerge.Doc<NetworkDocument>): void {
  try {
    Automerge.change(doc, (proxy) => {
      const insertions = Object.keys(doc.policies ?? {}).flatMap((id) => insertionsInto(doc, proxy, id));
      insertions.sort((a, b) => b.position - a.position);
      for (const { insert } of insertions) insert();
      throw ROLL_BACK;
    });
  } catch (error) {
    if (error !== ROLL_BACK) throw error;
  }
}

/** A text that has replaced another one lies apart from its policy. */
function insertionsInto(doc: Automerge.Doc<NetworkDocument>, proxy: NetworkDocument, id: string): Insertion[] {
  const policy = proxy.policies[id];
  const insertions = [{ position: counterOf(Automerge.getObjectId(policy)), insert: (): void => void Reflect.set(policy, '', 1) }];

  const isText = typeof doc.policies[id].terms?.description === 'string';
  if (isText) {
    const position = counterOf(Automerge.getObjectId(policy.terms, 'description'));
    insertions.push({ position, insert: () => Automerge.splice(policy.terms, ['description'], 0, 0, ' ') });
  }
  return insertions;
}

/** An ID has the form `COUNTER@ACTOR`. */
function counterOf(objectId: string | null): number {
  return Number.parseInt(objectId ?? '0');
}
