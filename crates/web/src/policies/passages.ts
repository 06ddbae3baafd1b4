// Marks the changed words and table cells of a text.

import { diffArrays } from 'diff';
import { t } from '../lib/texts';
import type { Attachment } from './documents';
import { cellsOf, linesOf, type Line } from './lines';

export interface Piece {
  text: string;
  is: 'same' | 'added' | 'removed';
  file?: Attachment | undefined;
}

type Cell = Piece[];

/** A table's changed rows, below its column names. */
export interface Table {
  head: Cell[];
  rows: Cell[][];
}

/** A changed value, or changed paragraphs or rows with the heading above them. */
export type Passage = { heading?: string | undefined } & ({ pieces: Piece[] } | { table: Table });

/** Beyond this many changed words or lines, a passage counts as rewritten. */
const maxEditLength = 1000;

/** A number such as 1,200.50 is one word. */
export const splitWords = (text: string): string[] => text.match(/\d+(?:[.,:]\d+)*|[\p{L}\p{M}]+|\s+|./gu) ?? [];

export function changedWords(before: string, after: string): Piece[] {
  const runs = diffArrays(splitWords(before), splitWords(after), { maxEditLength });
  if (!runs) return [{ text: before, is: 'removed' }, { text: '\n', is: 'same' }, { text: after, is: 'added' }];
  return runs.map(({ value, added, removed }) => ({ text: value.join(''), is: added ? 'added' : removed ? 'removed' : 'same' }));
}

export function changedPassages(before: string, after: string): Passage[] {
  const runs = diffArrays(linesOf(before), linesOf(after), { maxEditLength, comparator: (a, b) => a.text === b.text });
  if (!runs) return [{ pieces: changedWords(before, after) }];

  const passages = runs.flatMap(({ added, removed, value }, index) => {
    const previous = runs[index - 1];
    if (added) return replacedLines(previous?.removed ? previous.value : [], value);
    const isOnlyRemoved = removed && !runs[index + 1]?.added;
    return isOnlyRemoved ? replacedLines(value, []) : [];
  });
  return passages.length > 0 ? joinTables(passages) : [{ pieces: [{ text: t.reading.onlySpacing, is: 'same' }] }];
}

/** Compares paragraphs with paragraphs, and rows with rows that have as many columns. */
export function replacedLines(removed: Line[], added: Line[]): Passage[] {
  const newBlocks = blocksOf(added);
  const passages: Passage[] = [];

  for (const old of blocksOf(removed)) {
    const partner = newBlocks.findIndex(([first]) => first!.columns?.length === old[0]!.columns?.length);
    const inserted = newBlocks.splice(0, partner + 1);
    const replacement = inserted.pop() ?? [];
    passages.push(...inserted.map((block) => changedBlock([], block)), changedBlock(old, replacement));
  }
  return [...passages, ...newBlocks.map((block) => changedBlock([], block))];
}

/** Splits lines where a table begins or ends. */
function blocksOf(lines: Line[]): Line[][] {
  const blocks: Line[][] = [];
  for (const line of lines) {
    const last = blocks.at(-1);
    if (last && last[0]!.columns === line.columns) last.push(line);
    else blocks.push([line]);
  }
  return blocks;
}

/** One of the blocks can be empty. */
function changedBlock(before: Line[], after: Line[]): Passage {
  const { heading, columns, isHeader } = (after[0] ?? before[0])!;
  if (columns) {
    // Column names that come or go with their table are marked. Above an added or removed row, they are only context.
    const absent = isHeader ? [] : columns;
    const head = changedCells(before[0]?.columns ?? absent, after[0]?.columns ?? absent);
    const rows = changedRows(rowsOf(before), rowsOf(after));
    return { heading, table: { head, rows } };
  }
  return { heading, pieces: changedWords(textOf(before), textOf(after)) };
}

/** A row is known by its first cell, so a row for Paris is never shown as a change to London's. */
function changedRows(before: string[][], after: string[][]): Cell[][] {
  const newRows = [...after];
  const rows: Cell[][] = [];

  for (const old of before) {
    const partner = newRows.findIndex(([first]) => first === old[0]);
    const inserted = newRows.splice(0, partner + 1);
    const replacement = inserted.pop() ?? [];
    rows.push(...inserted.map((row) => changedCells([], row)), changedCells(old, replacement));
  }
  return [...rows, ...newRows.map((row) => changedCells([], row))];
}

function changedCells(before: string[], after: string[]): Cell[] {
  return Array.from({ length: Math.max(before.length, after.length) }, (_, index) => changedCell(before[index] ?? '', after[index] ?? ''));
}

/** An amount such as £15 is replaced whole. */
function changedCell(before: string, after: string): Cell {
  if (before === after || /\s/.test(before + after)) return changedWords(before, after);
  const pieces: Piece[] = [{ text: before, is: 'removed' }, { text: after, is: 'added' }];
  return pieces.filter(({ text }) => text !== '');
}

/** Changed rows share their column names, even if unchanged rows lie between them. */
function joinTables(passages: Passage[]): Passage[] {
  const joined: Passage[] = [];
  let open: { key: string; table: Table } | undefined;

  for (const passage of passages) {
    const next = 'table' in passage ? { key: JSON.stringify([passage.heading, passage.table.head]), table: passage.table } : undefined;
    if (next && open?.key === next.key) {
      open.table.rows.push(...next.table.rows);
    } else {
      joined.push(passage);
      open = next;
    }
  }
  return joined;
}

const rowsOf = (lines: Line[]): string[][] => lines.filter(({ isHeader }) => !isHeader).map(({ text }) => cellsOf(text));
const textOf = (lines: Line[]): string => lines.map(({ text }) => text).join('\n');
