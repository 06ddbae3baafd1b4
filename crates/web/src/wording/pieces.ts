// Marks the changes in a paragraph. A small edit is marked by word, and a rewritten sentence whole.

import type { Attachment } from '../policies/documents';
import { align, append, matchEqual, type Match } from './align';
import { keyOf, keyOfAll, sentencesOf, type Word } from './words';

export interface Piece {
  /** Restyled words differ only in their formatting, and show once, in the new one. */
  is: 'same' | 'restyled' | 'added' | 'removed';
  words: Word[];
  /** Whether it consists of whole sentences, which get lines of their own. */
  isWhole?: boolean;
  file?: Attachment | undefined;
}

/** A reader follows this many edits in a sentence that keeps half of its words. With more, it must keep most of them. */
const FEW_EDITS = 3;
const KEPT_MIN = { withFewEdits: 0.5, withManyEdits: 0.7 };
/** Up to this many unchanged words between two longer edits are taken for a coincidence. */
const COINCIDENCE_WORDS_MAX = 3;

export function changedPieces(before: Word[], after: Word[]): Piece[] {
  const pieces: Piece[] = [];
  // Neighboring rewritten sentences show together: all the old ones, and then all the new ones.
  let rewritten = { before: [] as Word[], after: [] as Word[] };
  const endRewrite = () => {
    const isReplacement = rewritten.before.length > 0 && rewritten.after.length > 0;
    pieces.push(...replacement(rewritten.before, rewritten.after, isReplacement));
    rewritten = { before: [], after: [] };
  };

  for (const match of align(sentencesOf(before), sentencesOf(after), keyOfAll, (sentence) => sentence)) {
    const [old, now] = [match.before.flat(), match.after.flat()];
    const edits = smallEdits(match);
    if (edits) {
      endRewrite();
      for (const edit of edits) {
        if (edit.kind === 'same') keep(pieces, edit);
        else pieces.push(...replacement(edit.before, edit.after));
      }
    } else {
      rewritten = { before: rewritten.before.concat(old), after: rewritten.after.concat(now) };
    }
  }
  endRewrite();
  return pieces;
}

function keep(pieces: Piece[], { before, after }: Match<Word>): void {
  for (const [index, word] of after.entries()) {
    const is = keyOf(word) === keyOf(before[index]!) ? 'same' : 'restyled';
    const last = pieces.at(-1);
    if (last?.is === is) last.words.push(word);
    else pieces.push({ is, words: [word] });
  }
}

/** One side can be empty. */
export function replacement(before: Word[], after: Word[], isWhole = false): Piece[] {
  const pieces: Piece[] = [{ is: 'removed', words: before, isWhole }, { is: 'added', words: after, isWhole }];
  return pieces.filter(({ words }) => words.length > 0);
}

/** The kept and the replaced words of matching sentences. Undefined if they were rewritten, added or removed. */
function smallEdits({ kind, before, after }: Match<Word[]>): Match<Word>[] | undefined {
  const [old, now] = [before.flat(), after.flat()];
  if (kind === 'same') return [{ kind, before: old, after: now }];

  // "Fee: 50." and "Fee: 6,000,000." share few letters, but the edit is small.
  const isOneForOne = before.length === 1 && after.length === 1;
  if (kind === 'replaced' && !isOneForOne) return undefined;

  const runs = withoutCoincidences(matchEqual(old, now, ({ text }) => text));
  return isReadable(runs) ? runs : undefined;
}

/** Joins edits that only a chance word separates, as "the" does between "Rent" → "Always take" and "car" → "night train". */
function withoutCoincidences(runs: Match<Word>[]): Match<Word>[] {
  const joined: Match<Word>[] = [];
  for (const [index, run] of runs.entries()) {
    const [previous, next] = [joined.at(-1), runs[index + 1]];
    const isShort = run.kind === 'same' && sizeOf(run) <= COINCIDENCE_WORDS_MAX;
    const isCoincidence = isShort && previous && next && sizeOf(run) < Math.min(sizeOf(previous), sizeOf(next));
    append(joined, isCoincidence ? { ...run, kind: 'replaced' } : run);
  }
  return joined;
}

function isReadable(runs: Match<Word>[]): boolean {
  const edits = runs.filter(({ kind }) => kind !== 'same');
  const hasFewEdits = edits.length <= FEW_EDITS;
  const onlyAdds = edits.every(({ before }) => before.length === 0);
  const onlyRemoves = edits.every(({ after }) => after.length === 0);
  const swapsSingleWords = edits.every((edit) => sizeOf(edit) === 1);
  if (hasFewEdits && (onlyAdds || onlyRemoves || swapsSingleWords)) return true;

  const countWords = (some: Match<Word>[]) => some.reduce((sum, { before, after }) => sum + before.length + after.length, 0);
  const kept = 1 - countWords(edits) / countWords(runs);
  return kept >= (hasFewEdits ? KEPT_MIN.withFewEdits : KEPT_MIN.withManyEdits);
}

const sizeOf = ({ before, after }: Match<Word>): number => Math.max(before.length, after.length);
