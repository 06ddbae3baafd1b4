// The object that `Draft.change` passes to its callback.
//
// It wraps Automerge's own proxy, so that an app needs only reads and assignments: every string reads as a string, and assigning
// one to a text records just the part that differs.

import { getConflicts, isImmutableString, splice } from '@automerge/automerge';
import { type LongStrings, TEXT_LENGTH_MAX, withWholeStrings } from './long-strings.js';
import { isMap, plain, writable } from './reading.js';

type Container = Record<string | symbol, unknown>;

/** Automerge must implement these. A list's other methods run on the wrapper, so that they see plain strings too. */
const LIST_WRITERS = new Set(['push', 'pop', 'shift', 'unshift', 'splice', 'fill', 'insertAt', 'deleteAt']);

export function editable<T extends object>(proxy: T, strings: LongStrings): T {
  return (Array.isArray(proxy) ? editableList(proxy, strings) : editableMap(proxy as Container, strings)) as T;
}

function editableMap(map: Container, strings: LongStrings): Container {
  // Automerge's functions find their state under symbols.
  const read = (key: string | symbol): unknown => (typeof key === 'symbol' ? map[key] : readable(map[key], strings));
  return new Proxy(map, {
    get: (_, key) => read(key),
    getOwnPropertyDescriptor(_, key) {
      const descriptor = Reflect.getOwnPropertyDescriptor(map, key);
      return descriptor && { ...descriptor, value: read(key) };
    },
    set(_, key, value) {
      if (typeof key === 'symbol') return Reflect.set(map, key, value);
      assign(map, key, writable(value), strings);
      return true;
    },
  });
}

/** Automerge's list cannot be the target, because it throws when JavaScript asks whether it has a property such as `push`. */
function editableList(list: unknown[], strings: LongStrings): unknown[] {
  function read(key: string | symbol): unknown {
    const value: unknown = Reflect.get(list, key);
    if (typeof value === 'function' && LIST_WRITERS.has(key as string)) {
      return (...items: unknown[]) => readable(value.apply(list, items.map(storableItem)), strings);
    }
    if (key !== 'length' && key in Array.prototype) return Reflect.get(Array.prototype, key);
    return typeof key === 'symbol' ? value : readable(value, strings);
  }

  return new Proxy<unknown[]>([], {
    get: (_, key) => read(key),
    has: (_, key) => Reflect.has(list, key),
    deleteProperty: (_, key) => Reflect.deleteProperty(list, key),
    set: (_, key, value) => Reflect.set(list, key, storableItem(value)),
    ownKeys: () => [...Array.from(list, (_, index) => String(index)), 'length'],
    getOwnPropertyDescriptor(_, key) {
      if (key === 'length') return { value: list.length, writable: true };
      return Reflect.has(list, key) ? { value: read(key), writable: true, enumerable: true, configurable: true } : undefined;
    },
  });
}

function readable(value: unknown, strings: LongStrings): unknown {
  return Array.isArray(value) || isMap(value) ? editable(value, strings) : plain(value);
}

function storableItem(value: unknown): unknown {
  return withWholeStrings(writable(value));
}

function assign(map: Container, key: string, value: unknown, strings: LongStrings): void {
  const old = map[key];
  const isSameScalar = value !== undefined && !Array.isArray(old) && (isImmutableString(old) ? old.toString() : old) === value;

  if (isSameScalar) {
    if (getConflicts(map, key)) keep(map, key, value);
  } else if (typeof value !== 'string') {
    map[key] = withWholeStrings(value);
  } else {
    const isSpliced = typeof old === 'string' && spliceText(map, key, old, value);
    if (!isSpliced) map[key] = strings.storable(map, key, value);
  }
}

/** Settles a conflict in favor of the shown value. Deleting first makes Automerge report the field as changed. */
function keep(map: Container, key: string, shown: unknown): void {
  delete map[key];
  map[key] = withWholeStrings(shown);
}

/**
 * Returns `false` if the text must be replaced instead. One splice is enough, because the office compares the whole texts. `updateText`
 * takes seconds for a rewrite of 20 kB.
 */
function spliceText(map: Container, key: string, old: string, text: string): boolean {
  const { start, deleted, inserted } = difference(old, text);
  const operations = deleted + inserted.length;

  // Automerge splits a path at slashes. The path starts at the map, so only the field's own name matters.
  const canSplice = !key.includes('/') && operations <= Math.min(text.length, TEXT_LENGTH_MAX);
  if (canSplice) splice(map, [key], start, deleted, inserted);
  return canSplice;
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
