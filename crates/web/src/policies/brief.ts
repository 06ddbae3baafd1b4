// Shortens changes for a card, whose review has the rest.

import type { Difference } from './differences';
import type { Passage, Piece } from './passages';

const PASSAGES_MAX = 3;
const ROWS_MAX = 3;
const CONTEXT_WORDS = 10;
const PASSAGE_CHARS_MAX = 300;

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
    if (length > PASSAGE_CHARS_MAX && piece.is === 'same') return { ...passage, pieces: [...pieces, { text: ' …', is: 'same' }] };

    const isContext = piece.is === 'same';
    const keepsStart = !isContext || index > 0;
    const keepsEnd = !isContext || index < passage.pieces.length - 1;
    const text = abridged(piece.text, keepsStart, keepsEnd);
    pieces.push({ ...piece, text });
    length += text.length;
  }
  return { ...passage, pieces };
}

function abridged(text: string, keepsStart: boolean, keepsEnd: boolean): string {
  const words = text.split(' ');
  if (words.length <= 2 * CONTEXT_WORDS) return text;

  const start = keepsStart ? words.slice(0, CONTEXT_WORDS) : [];
  const end = keepsEnd ? words.slice(-CONTEXT_WORDS) : [];
  return [...start, '…', ...end].join(' ');
}
