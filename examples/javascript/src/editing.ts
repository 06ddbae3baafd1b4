// The object that `Draft.change` passes to its callback.
//
// It wraps Automerge's own proxy, so that an app needs only reads and assignments: every string reads as a string, and assigning
// one records just the part that differs.

import { getConflicts, ImmutableString, isImmutableString, splice } from '@automerge/automerge';
import { isMap, plain } from './reading.js';

type Container = Record<string | symbol, unknown>;

/** Each character of a text is an operation, and an office accepts 131,072 in one change. A longer string is stored whole. */
const TEXT_LENGTH_MAX = 100_000;
/** Automerge must implement these. A list's other methods run on the wrapper, so that they see plain strings too. */
const LIST_WRITERS = new Set(['push', 'pop', 'shift', 'unshift', 'splice', 'fill', 'insertAt', 'deleteAt']);

export function editable<T extends object>(proxy: T): T {
  const container = proxy as Container;
  return new Proxy(container, {
    get: (_, key) => read(container, key),
    getOwnPropertyDescriptor(_, key) {
      const descriptor = Reflect.getOwnPropertyDescriptor(container, key);
      return descriptor && { ...descriptor, value: read(container, key) };
    },
    set(_, key, value) {
      if (typeof key === 'symbol' || Array.isArray(container)) return Reflect.set(container, key, value);
      assign(container, key, plain(value));
      return true;
    },
  }) as T;
}

function read(container: Container, key: string | symbol): unknown {
  const value = container[key];
  if (Array.isArray(container) && typeof value === 'function') {
    return LIST_WRITERS.has(key as string) ? value : Reflect.get(Array.prototype, key);
  }
  // Automerge's functions find their state under symbols.
  if (typeof key === 'symbol') return value;

  if (isImmutableString(value)) return value.toString();
  return isMap(value) || Array.isArray(value) ? editable(value) : value;
}

function assign(map: Container, key: string, value: unknown): void {
  const old = map[key];
  const isSameScalar = value !== undefined && (isImmutableString(old) ? old.toString() : old) === value;

  if (isSameScalar) {
    if (getConflicts(map, key)) keep(map, key, old);
  } else if (typeof value !== 'string') {
    map[key] = value;
  } else if (typeof old === 'string') {
    editText(map, key, old, value);
  } else {
    // A string that was stored whole becomes a text here, so later edits are splices.
    map[key] = storable(value);
  }
}

/** Settles a conflict in favor of the shown value. Deleting first makes Automerge report the field as changed. */
function keep(map: Container, key: string, shown: unknown): void {
  delete map[key];
  map[key] = typeof shown === 'string' ? storable(shown) : shown;
}

/** One splice is enough, because the office compares the whole texts. `updateText` takes seconds for a rewrite of 20 kB. */
function editText(map: Container, key: string, old: string, text: string): void {
  const { start, deleted, inserted } = difference(old, text);
  const operations = deleted + inserted.length;

  // Automerge splits a path at slashes. The path starts at the map, so only the field's own name matters.
  const canSplice = !key.includes('/') && operations <= Math.min(text.length, TEXT_LENGTH_MAX);
  if (canSplice) splice(map, [key], start, deleted, inserted);
  else map[key] = storable(text);
}

function storable(text: string): string | ImmutableString {
  return text.length > TEXT_LENGTH_MAX ? new ImmutableString(text) : text;
}

export interface Splice {
  start: number;
  deleted: number;
  inserted: string;
}

/** The part between two texts' common start and common end. It never divides a surrogate pair. */
export function difference(old: string, text: string): Splice {
  const shorter = Math.min(old.length, text.length);

  let start = 0;
  while (start < shorter && old[start] === text[start]) start += 1;
  if (start > 0 && isLowSurrogate(old, start)) start -= 1;

  let end = 0;
  while (end < shorter - start && old.at(-1 - end) === text.at(-1 - end)) end += 1;
  if (end > 0 && isLowSurrogate(old, old.length - end)) end -= 1;

  return { start, deleted: old.length - start - end, inserted: text.slice(start, text.length - end) };
}

function isLowSurrogate(text: string, index: number): boolean {
  const unit = text.charCodeAt(index);
  return unit >= 0xdc00 && unit <= 0xdfff;
}
