// Lists the changed paragraphs and table rows of a text.

import { matchEqual, matchSimilar, type Match } from './align';
import { isHeading, isRow, type Block, type Paragraph, type Row } from './blocks';
import { changedPieces, replacement, type Piece } from './pieces';
import { keyOfAll, plainWords, textOf, withGap, type Word } from './words';

type Cell = Piece[];

/** A table's changed rows, below its column names. */
export interface Table {
  head: Cell[];
  rows: Cell[][];
}

/** A changed value or paragraph. */
export interface Text {
  pieces: Piece[];
  /** A list item's bullet or number. */
  marker?: Piece[];
  /** Whether the paragraph is a heading. */
  isHeading?: boolean;
  /** Whether it reads "old → new", whatever the direction of those values. */
  isValue?: boolean;
}

/** `heading` is that of its section. */
export type Passage = { heading?: string | undefined } & (Text | { table: Table });

/** Empty if both texts read the same. */
export function changedPassages(before: Block[], after: Block[]): Passage[] {
  const changes = matchEqual(before, after, keyOfBlock).filter(({ kind }) => kind !== 'same');
  return joinTables(changes.flatMap((change) => replacedBlocks(change.before, change.after)));
}

/** The words of consecutive paragraphs, each on a line of its own after its marker. */
export function joinedWords(paragraphs: Paragraph[]): Word[] {
  return paragraphs.flatMap(({ marker, words }, index) => withGap(index > 0 ? '\n' : '', marker ? [...plainWords(marker), ...withGap(' ', words)] : words));
}

function keyOfBlock(block: Block): string {
  return isRow(block) ? `|${block.cells.map(keyOfAll).join('\n\n')}` : `${block.depth} ${block.marker}\n${keyOfAll(block.words)}`;
}

/** Compares paragraphs with paragraphs, and rows with rows that have as many columns. */
function replacedBlocks(removed: Block[], added: Block[]): Passage[] {
  const widthOf = ([first]: Block[]) => (isRow(first!) ? first.columns.length : 0);
  const pairs = pairUp(splitAtTables(removed), splitAtTables(added), widthOf);
  return pairs.flatMap(([before = [], after = []]) => {
    const isTable = isRow((after[0] ?? before[0])!);
    return isTable ? changedTable(before as Row[], after as Row[]) : changedParagraphs(before as Paragraph[], after as Paragraph[]);
  });
}

/** Pairs each old item with the next new one that has its key. */
function pairUp<T>(before: T[], after: T[], keyOf: (item: T) => unknown): [old: T | undefined, now: T | undefined][] {
  const remaining = [...after];
  const remainingKeys = after.map(keyOf);
  const pairs: [T | undefined, T | undefined][] = [];
  for (const old of before) {
    const count = remainingKeys.indexOf(keyOf(old)) + 1;
    remainingKeys.splice(0, count);
    const inserted = remaining.splice(0, count);
    const partner = inserted.pop();
    for (const item of inserted) pairs.push([undefined, item]);
    pairs.push([old, partner]);
  }
  for (const item of remaining) pairs.push([undefined, item]);
  return pairs;
}

function splitAtTables(blocks: Block[]): Block[][] {
  const tableOf = (block: Block) => (isRow(block) ? block.columns : undefined);
  const groups: Block[][] = [];
  for (const block of blocks) {
    const last = groups.at(-1);
    if (last && tableOf(last[0]!) === tableOf(block)) last.push(block);
    else groups.push([block]);
  }
  return groups;
}

function changedParagraphs(before: Paragraph[], after: Paragraph[]): Passage[] {
  const matches = matchSimilar({ kind: 'replaced', before, after }, ({ words }) => words);
  return matches.flatMap((match) => {
    const isOneForOne = match.before.length === 1 && match.after.length === 1 && isHeading(match.before[0]!) === isHeading(match.after[0]!);
    if (match.kind === 'edited' || isOneForOne) return editedParagraph(match);
    return [...match.before.map((old) => wholeParagraph(old, 'removed')), ...match.after.map((now) => wholeParagraph(now, 'added'))];
  });
}

/** Empty if a paragraph was only split, or joined with the next. */
function editedParagraph({ before, after }: Match<Paragraph>): Passage[] {
  const [old, now] = [before[0]!, after[0]!];
  const wordsOf = ([first, ...rest]: Paragraph[]) => joinedWords([{ ...first!, marker: '' }, ...rest]);
  const pieces = changedPieces(wordsOf(before), wordsOf(after));

  // A clause without a marker of its own can still move into or out of a list.
  const isMoved = old.depth !== now.depth && old.marker === now.marker;
  const newMarker = isMoved ? `${now.depth > old.depth ? '→' : '←'} ${now.marker}` : now.marker;
  const marker = changedCell(plainWords(old.marker), plainWords(newMarker));

  const hasChange = [...marker, ...pieces].some(({ is }) => is !== 'same');
  return hasChange ? [{ heading: now.heading, isHeading: isHeading(now), marker, pieces }] : [];
}

function wholeParagraph(paragraph: Paragraph, is: 'added' | 'removed'): Passage {
  return { heading: paragraph.heading, isHeading: isHeading(paragraph), pieces: [{ is, words: joinedWords([paragraph]), isWhole: true }] };
}

/** One side can be empty. A row is known by its first cell, so a row for Paris is never shown as a change to London's. */
function changedTable(before: Row[], after: Row[]): Passage {
  const { heading, columns, cells } = (after[0] ?? before[0])!;
  // Column names that come or go with their table are marked. Above an added or removed row, they are only context.
  const absent = cells === columns ? [] : columns;
  const head = changedCells(before[0]?.columns ?? absent, after[0]?.columns ?? absent);

  const bodyOf = (rows: Row[]) => rows.filter((row) => row.cells !== row.columns).map((row) => row.cells);
  const pairs = pairUp(bodyOf(before), bodyOf(after), ([first = []]) => textOf(first));
  return { heading, table: { head, rows: pairs.map(([old = [], now = []]) => changedCells(old, now)) } };
}

function changedCells(before: Word[][], after: Word[][]): Cell[] {
  return Array.from({ length: Math.max(before.length, after.length) }, (_, index) => changedCell(before[index] ?? [], after[index] ?? []));
}

/** An amount such as £15 is replaced whole. */
function changedCell(before: Word[], after: Word[]): Cell {
  const hasSpaces = [...before, ...after].some(({ gap }) => gap !== '');
  return hasSpaces || textOf(before) === textOf(after) ? changedPieces(before, after) : replacement(before, after);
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
