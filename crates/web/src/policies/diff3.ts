// Three-way merges of a policy's text and documents. Tests run these without a browser.

import { diff3Merge, diffIndices } from 'node-diff3';
import { isSame } from '../lib/patch';
import type { StoredFile } from './documents';

export interface Carried<T> {
  value: T;
  /** The passages or document names whose change is not in the value. */
  skipped: string[];
}

export interface Merger<T> {
  /** Applies the change from `base` to `changed`, except where it overlaps or touches a change in `own`. */
  merge(base: T, changed: T, own: T): Carried<T>;
  /** Names each change. */
  changes(base: T, changed: T): string[];
}

/** A later amendment's value, and the value on the day before it. */
interface Step<T> {
  previous: T;
  own: T;
}

/** Carries a new value of the previous period into an amendment. `isNew` means that the adopted version lacks the amendment's value. */
export function carry<T>({ merge, changes }: Merger<T>, adopted: Step<T>, working: Step<T>, changed: T, isNew: boolean): Carried<T> {
  if (isSame(working.previous, changed)) return { value: working.own, skipped: [] };
  const carried = merge(adopted.previous, changed, adopted.own);
  const earlier = merge(adopted.previous, working.previous, adopted.own).value;
  if (!isNew && isSame(earlier, working.own)) return carried;
  // The amendment has pending edits. A passage that it shares with an earlier carry may be one of them, so both readings must agree.
  const [one, other] = [merge(adopted.own, carried.value, working.own), merge(earlier, carried.value, working.own)];
  if (!isSame(one.value, other.value)) return { value: working.own, skipped: changes(working.previous, changed) };
  return { value: other.value, skipped: [...carried.skipped, ...other.skipped] };
}

/** Merges by line. `resolve` returns the lines for a region in which changes overlap or touch. */
export function mergeLines(base: string, mine: string, theirs: string, resolve: (base: string[], mine: string[], theirs: string[]) => string[]): string {
  if (base === theirs || base === mine) return base === theirs ? mine : theirs;
  const regions = diff3Merge(linesOf(mine), linesOf(base), linesOf(theirs));
  return regions.flatMap(({ ok, conflict }) => (conflict ? resolve(conflict.o, conflict.a, conflict.b) : ok)).join('').replace(/^\n\n?/, '');
}

export const TEXT: Merger<string> = {
  merge(base, changed, own) {
    const skipped: string[] = [];
    const value = mergeLines(base, changed, own, (old, wanted, kept) => {
      skipped.push(...changedLines(old, wanted));
      return kept;
    });
    return { value, skipped };
  },
  changes: (base, changed) => changedLines(linesOf(base), linesOf(changed)),
};

export const FILES: Merger<StoredFile[]> = {
  merge(base, changed, own) {
    const [amended, wanted] = [FILES.changes(base, own), FILES.changes(base, changed)];
    const value = namesOf(own, changed).flatMap((name) => named(amended.includes(name) ? own : changed, name) ?? []);
    return { value, skipped: FILES.changes(changed, value).filter((name) => wanted.includes(name)) };
  },
  changes: (base, changed) => namesOf(base, changed).filter((name) => named(base, name)?.sha256 !== named(changed, name)?.sha256),
};

/** A line includes the blank lines before it. As items of their own, they would align unrelated paragraphs. */
const linesOf = (text: string): string[] => `\n\n${text}`.match(/\n\s*[^\n]*/g) ?? [];

/** The new lines of each hunk, or the old lines of a deletion. */
const changedLines = (base: string[], changed: string[]) =>
  diffIndices(base, changed).flatMap(({ buffer1Content: old, buffer2Content: added }) => (added.join('').trim() ? added : [...old, ...added])).map((line) => line.trim());

const namesOf = (...lists: StoredFile[][]) => [...new Set(lists.flat().map(({ name }) => name))];
const named = (files: StoredFile[], name: string) => files.find((file) => file.name === name);
