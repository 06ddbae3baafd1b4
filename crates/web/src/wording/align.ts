// Finds which paragraphs or sentences of a new text continue which of the old one.

import { diffArrays } from 'diff';
import type { Word } from './words';

/**
 * - `same`: equal items.
 * - `edited`: one item and its successor. An item that was split in two has two on one side.
 * - `replaced`: items without a counterpart. One side can be empty.
 */
export interface Match<T> {
  kind: 'same' | 'edited' | 'replaced';
  before: T[];
  after: T[];
}

/** Beyond this many changed items, the search for equal ones gives up. */
export const maxEditLength = 1000;
/** The share of their letters that two items must have in common words to be one item, edited. */
const SIMILARITY_MIN = 0.4;
/** The share of each half that a split item must contain. */
const HALF_SHARE_MIN = 0.6;
/** Bounds the time for a text in which every paragraph changed: each item is compared only with those near its position. */
const COMPARISONS_MAX = 20_000;
/** Bounds the memory. More items count as replaced. */
const PAIRS_MAX = 2_000_000;
/** The numbers of old and new items that a step of the alignment takes. */
const STEPS = [[1, 0], [0, 1], [1, 1], [1, 2], [2, 1]] as const;

/** The number of letters that each word contributes, so that "the" and "of" count little. */
interface Vocabulary {
  letters: Map<string, number>;
  total: number;
}

export function align<T>(before: T[], after: T[], keyOf: (item: T) => string, wordsOf: (item: T) => Word[]): Match<T>[] {
  return matchEqual(before, after, keyOf).flatMap((match) => (match.kind === 'same' ? match : matchSimilar(match, wordsOf)));
}

/** Alternating runs of equal and of replaced items. */
export function matchEqual<T>(before: T[], after: T[], keyOf: (item: T) => string): Match<T>[] {
  const runs = diffArrays(before.map(keyOf), after.map(keyOf), { maxEditLength });
  if (!runs) return [{ kind: 'replaced', before, after }];

  const matches: Match<T>[] = [];
  let [old, now] = [0, 0];
  for (const { added, removed, count } of runs) {
    const match = { before: added ? [] : before.slice(old, old + count), after: removed ? [] : after.slice(now, now + count) };
    append(matches, { kind: added || removed ? 'replaced' : 'same', ...match });
    old += match.before.length;
    now += match.after.length;
  }
  return matches;
}

/** The pairing that keeps the order of both texts, and shares the most words. */
export function matchSimilar<T>(changed: Match<T>, wordsOf: (item: T) => Word[]): Match<T>[] {
  const { before, after } = changed;
  const pairs = before.length * after.length;
  if (pairs === 0 || pairs > PAIRS_MAX) return [changed];

  const steps = bestSteps(before.map((item) => vocabularyOf(wordsOf(item))), after.map((item) => vocabularyOf(wordsOf(item))));
  const matches: Match<T>[] = [];
  let [old, now] = [0, 0];
  while (old < before.length || now < after.length) {
    const [removed, added] = STEPS[steps[old]![now]!]!;
    append(matches, { kind: removed && added ? 'edited' : 'replaced', before: before.slice(old, old + removed), after: after.slice(now, now + added) });
    old += removed;
    now += added;
  }
  return matches;
}

/** For each position in both texts, the index of the step that aligns the rest best. */
function bestSteps(before: Vocabulary[], after: Vocabulary[]): Uint8Array[] {
  const scores = Array.from({ length: before.length + 1 }, () => new Float32Array(after.length + 1));
  const steps = scores.map(({ length }) => new Uint8Array(length));
  const reach = COMPARISONS_MAX / before.length / 2;

  for (let old = before.length; old >= 0; old--) {
    for (let now = after.length; now >= 0; now--) {
      const isNear = Math.abs(now - (old * after.length) / before.length) <= reach;
      let best = -1;
      for (const [step, [removed, added]] of STEPS.entries()) {
        const rest = scores[old + removed]?.[now + added];
        const isPair = removed > 0 && added > 0;
        if (rest === undefined || (isPair && !isNear)) continue;

        const score = rest + (isPair ? scoreOf(before.slice(old, old + removed), after.slice(now, now + added)) : 0);
        if (score <= best) continue;
        best = score;
        scores[old]![now] = score;
        steps[old]![now] = step;
      }
    }
  }
  return steps;
}

/** Positive if the items are similar enough to be paired. */
function scoreOf(before: Vocabulary[], after: Vocabulary[]): number {
  const [[whole], parts] = (before.length === 1 ? [before, after] : [after, before]) as [[Vocabulary], Vocabulary[]];
  const shared = sharedLetters(whole, parts);
  if (parts.length > 1) {
    const isNeeded = (part: Vocabulary, index: number) => shared - sharedLetters(whole, [parts[1 - index]!]) > HALF_SHARE_MIN * part.total;
    if (!parts.every(isNeeded)) return -Infinity;
  }
  const total = parts.reduce((sum, part) => sum + part.total, whole.total);
  return 2 * shared - SIMILARITY_MIN * total;
}

function sharedLetters(whole: Vocabulary, [first, second]: Vocabulary[]): number {
  let shared = 0;
  for (const [word, count] of whole.letters) shared += Math.min(count, (first!.letters.get(word) ?? 0) + (second?.letters.get(word) ?? 0));
  return shared;
}

function vocabularyOf(words: Word[]): Vocabulary {
  const vocabulary = { letters: new Map<string, number>(), total: 0 };
  for (const { text, style } of words) {
    if (style.isAddress || !/[\p{L}\p{N}]/u.test(text)) continue;
    const word = text.toLowerCase();
    vocabulary.letters.set(word, (vocabulary.letters.get(word) ?? 0) + word.length);
    vocabulary.total += word.length;
  }
  return vocabulary;
}

/** Neighboring replacements become one. */
export function append<T>(matches: Match<T>[], match: Match<T>): void {
  const last = matches.at(-1);
  if (match.kind !== 'replaced' || last?.kind !== 'replaced') matches.push(match);
  else matches[matches.length - 1] = { kind: 'replaced', before: last.before.concat(match.before), after: last.after.concat(match.after) };
}
