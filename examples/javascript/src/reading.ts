// Reads an Automerge document as plain values.

import { type Doc, getConflicts, isImmutableString } from '@automerge/automerge';
import { LargeInteger } from './large-integer.js';
import type { Conflict, Json, NetworkDocument, Policies, Policy } from './model.js';

/** Automerge keeps the objects of unchanged policies, also in a clone, so an update converts only the changed ones. */
const converted = new WeakMap<Policy, Policy>();

export function policiesOf(doc: Doc<NetworkDocument>): Policies {
  const entries = Object.entries(doc.policies).map(([id, policy]) => {
    if (!converted.has(policy)) converted.set(policy, plain(policy));
    return [id, converted.get(policy)];
  });
  return Object.freeze(Object.fromEntries(entries));
}

/** The conflicts of a policy's terms and amendments. */
export function conflictsOf(doc: Doc<NetworkDocument>, id: string): Conflict[] {
  if (!Object.hasOwn(doc.policies, id)) return [];
  const { terms, amendments } = doc.policies[id];
  return [...conflictsWithin(terms, ['terms']), ...conflictsWithin(amendments, ['amendments'])];
}

export function isMixed(doc: Doc<NetworkDocument>, id: string): boolean {
  return Object.hasOwn(doc.policies, id) && getConflicts(doc.policies[id], 'version') !== undefined;
}

/** A frozen copy in which every string is a JavaScript string, also one that the document stores whole, and nothing is a `bigint`. */
export function plain<T>(value: T): T {
  return mapScalars(value, (scalar) => {
    if (typeof scalar === 'bigint') return Number.isSafeInteger(Number(scalar)) ? Number(scalar) : new LargeInteger(scalar);
    return isImmutableString(scalar) ? scalar.toString() : scalar;
  });
}

/** Like `plain`, but with each large integer as a `bigint`, which Automerge and the storage need. */
export function writable<T>(value: T): T {
  return mapScalars(plain(value), (scalar) => (scalar instanceof LargeInteger ? scalar.value : scalar));
}

/** The value under some keys, if all of them exist. */
export function valueAt(root: unknown, path: readonly string[]): Json | undefined {
  let value = root;
  for (const key of path) {
    if (!isMap(value) || !Object.hasOwn(value, key)) return undefined;
    value = value[key];
  }
  return value as Json;
}

export function isMap(value: unknown): value is Record<string, unknown> {
  const isObject = Object.prototype.toString.call(value) === '[object Object]';
  return isObject && !Array.isArray(value) && !isImmutableString(value);
}

export function mapScalars<T>(value: T, convert: (scalar: unknown) => unknown): T {
  if (Array.isArray(value)) return Object.freeze(Array.from(value, (item) => mapScalars(item, convert))) as T;
  if (!isMap(value)) return convert(value) as T;

  const members = Object.entries(value).map(([key, member]) => [key, mapScalars(member, convert)]);
  return Object.freeze(Object.fromEntries(members));
}

function conflictsWithin(map: Record<string, unknown>, parent: string[]): Conflict[] {
  return Object.entries(map).flatMap(([key, value]) => {
    const path = [...parent, key];
    const rivals = getConflicts(map, key);
    if (!rivals) return isMap(value) ? conflictsWithin(value, path) : [];

    // Automerge lists the value that it shows last.
    const values = Object.values(rivals).map(plain) as Json[];
    return [{ path, shown: values.at(-1)!, others: values.slice(0, -1) }];
  });
}
