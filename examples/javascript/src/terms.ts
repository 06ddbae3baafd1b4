// Applies a policy's amendments.

import type { Policy, Terms } from './model.js';
import { isMap, plain } from './reading.js';

type Fields = Record<string, unknown>;

const DAY = /^\d{4}-\d\d-\d\d$/;
const MEETING = 'fasti:meeting';

/** A policy's terms on a day, which is given as `YYYY-MM-DD`. Before the policy starts, they are those of its first day. */
export function termsOn({ terms, amendments = {} }: Pick<Policy, 'terms' | 'amendments'>, day: string): Readonly<Terms> {
  if (!DAY.test(day)) throw new RangeError(`expected a day as YYYY-MM-DD, but got ${day}`);
  const lastDay = day < terms.start_date ? terms.start_date : day;
  const begun = Object.keys(amendments).filter((from) => from <= lastDay);

  let result: Fields = terms;
  for (const from of begun.sort()) {
    const amendment = amendments[from] ?? {};
    // A meeting is replaced whole.
    if (MEETING in amendment) result = merge(result, { [MEETING]: null });
    result = merge(result, amendment);
  }
  return plain({ description: '', ...result } as Terms);
}

/** Applies a JSON Merge Patch (RFC 7396), except that an object disappears with its last member. */
function merge(target: Fields, patch: Fields): Fields {
  const merged = new Map(Object.entries(target));
  for (const [name, value] of Object.entries(patch)) {
    const result = isMap(value) ? mergeObject(merged.get(name), value) : value;
    if (result === null) merged.delete(name);
    else merged.set(name, result);
  }
  return Object.fromEntries(merged);
}

function mergeObject(old: unknown, patch: Fields): Fields | null {
  const merged = merge(isMap(old) ? old : {}, patch);
  const isEmptied = Object.keys(merged).length === 0 && Object.keys(patch).length > 0;
  return isEmptied ? null : merged;
}
