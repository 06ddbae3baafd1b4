// JSON Merge Patches (RFC 7396): what one changes, and where it meets another user's change.

import type { JsonObject } from './types';

export const isObject = (value: unknown): value is JsonObject =>
  typeof value === 'object' && value !== null && !Array.isArray(value);

/** Whether two values say the same, in whatever order. What is null isn't there. */
export function isSame(one: unknown, other: unknown): boolean {
  if (Array.isArray(one) && Array.isArray(other)) return one.length === other.length && one.every((it, at) => isSame(it, other[at]));
  if (isObject(one) && isObject(other)) return Object.keys({ ...one, ...other }).every((name) => isSame(one[name], other[name]));
  return (one ?? null) === (other ?? null);
}

/** What a patch makes of something. */
export function patched(before: unknown, patch: unknown): unknown {
  if (!isObject(patch)) return patch;
  const after: JsonObject = isObject(before) ? { ...before } : {};
  for (const [name, value] of Object.entries(patch)) {
    if (value === null) delete after[name];
    else after[name] = patched(after[name], value);
  }
  return after;
}

/** What somebody else has made of the things that a patch is about, where that is something else. */
export function contested(before: unknown, now: unknown, patch: unknown): unknown[] {
  if (!isObject(patch)) return isSame(before, now) || isSame(now, patch) ? [] : [now ?? null];
  const member = (of: unknown, name: string) => (isObject(of) ? of[name] : undefined);
  return Object.entries(patch).flatMap(([name, value]) => contested(member(before, name), member(now, name), value));
}

/** The smallest patch that turns one object into another, apart from the `ignored` members. */
export function difference(before: JsonObject, after: JsonObject, ignored: string[] = []): JsonObject {
  const names = Object.keys({ ...before, ...after }).filter((name) => !ignored.includes(name) && !isSame(before[name], after[name]));
  const change = (old: unknown, now: unknown) => (isObject(old) && isObject(now) ? difference(old, now) : (now ?? null));
  return Object.fromEntries(names.map((name) => [name, change(before[name], after[name])]));
}
