// Shortens changes for a card, whose review has the rest.

import type { Difference } from '../policies/differences';
import type { Passage } from './passages';
import type { Piece } from './pieces';
import { textOf, withGap, type Word } from './words';

const PASSAGES_MAX = 3;
const ROWS_MAX = 3;
const CONTEXT_WORDS = 10;
/** Enough for a rewritten sentence or two. */
const MARKED_WORDS_MAX = 70;
const PASSAGE_CHARS_MAX = 300;
const ELLIPSIS: Word = { text: '…', gap: ' ', style: {} };

/** The first few passages, and the number of passages and rows that are left out. */
export function briefly(all: Difference[]): { shown: Difference[]; omitted: number } {
  const shown: Difference[] = [];
  let room = PASSAGES_MAX;
  for (const difference of all) {
    if (room === 0) break;
    const passages = difference.passages.slice(0, room).map(shortened);
    shown.push({ ...difference, passages });
    room -= passages.length;
  }
  return { shown, omitted: countOf(all) - countOf(shown) };
}

function countOf(differences: Difference[]): number {
  const passages = differences.flatMap((difference) => difference.passages);
  return passages.reduce((count, passage) => count + ('table' in passage ? Math.max(1, passage.table.rows.length) : 1), 0);
}

function shortened(passage: Passage): Passage {
  if ('table' in passage) return { ...passage, table: { ...passage.table, rows: passage.table.rows.slice(0, ROWS_MAX) } };

  const pieces: Piece[] = [];
  let length = 0;
  for (const [index, piece] of passage.pieces.entries()) {
    // Stopping between a removal and its replacement would make the change look like a deletion.
    if (length > PASSAGE_CHARS_MAX && piece.is === 'same') return { ...passage, pieces: [...pieces, { is: 'same', words: [ELLIPSIS] }] };

    const start = index > 0 ? CONTEXT_WORDS : 0;
    const end = index < passage.pieces.length - 1 ? CONTEXT_WORDS : 0;
    const words = piece.is === 'same' ? abridged(piece.words, start, end) : abridged(piece.words, MARKED_WORDS_MAX, 0);
    pieces.push({ ...piece, words });
    length += textOf(words).length;
  }
  return { ...passage, pieces };
}

/** Keeps so many words at each end. It cuts only at spaces where there are any, so that no amount loses its sign. */
function abridged(words: Word[], start: number, end: number): Word[] {
  const spaced = [...words.keys()].filter((index) => index === 0 || words[index]!.gap !== '');
  const cuts = spaced.length * CONTEXT_WORDS > words.length ? spaced : [...words.keys()];
  if (cuts.length <= start + end + CONTEXT_WORDS) return words;

  const tail = end > 0 ? words.slice(cuts.at(-end)) : [];
  return [...words.slice(0, cuts[start]), ELLIPSIS, ...withGap(' ', tail)];
}
