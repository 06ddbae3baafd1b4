// Decides how a draft stores a long string: *whole*, as one value, or as a text, which takes an operation for each character.
//
// A script usually assigns a field once, and a whole string is the cheapest form for that. An editor assigns it at every keystroke,
// which needs a text. So a field's first edit is whole, and its second makes it a text.

import { getConflicts, getObjectId, ImmutableString } from '@automerge/automerge';
import { mapScalars } from './reading.js';

/** A string of this length is long. */
const LONG_LENGTH = 256;
/** An office accepts 131,072 operations in one change, and twice as many in a draft. */
export const TEXT_LENGTH_MAX = 100_000;

export class LongStrings {
  /** The fields that the draft has written, each as its map's ID and its key. */
  readonly #written = new Set<string>();
  /** The characters that can still become texts. */
  #room = TEXT_LENGTH_MAX;

  /** The form in which a field gets a new string. */
  storable(map: object, key: string, text: string): string | ImmutableString {
    if (text.length < LONG_LENGTH) return text;

    const field = `${getObjectId(map)}/${key}`;
    const isSecondEdit = this.#written.has(field);
    this.#written.add(field);

    // Ann types a letter into a field with a conflict, and deletes it. If the second edit assigned the shown value, it would settle the conflict.
    const needsText = isSecondEdit || getConflicts(map, key) !== undefined;
    if (!needsText || text.length > this.#room) return new ImmutableString(text);

    this.#room -= text.length;
    return text;
  }
}

/** A value in which every long string is whole. */
export function withWholeStrings(value: unknown): unknown {
  const isLong = (scalar: unknown): scalar is string => typeof scalar === 'string' && scalar.length >= LONG_LENGTH;
  return mapScalars(value, (scalar) => (isLong(scalar) ? new ImmutableString(scalar) : scalar));
}
