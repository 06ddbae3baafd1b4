// Lays out a row of days in lines. Policy dates come first. Entries follow, longer ones first, each on the first line that is free
// on all of its days. A day that cannot show everything uses its last line to count the rest.

import { dayAfter } from '../lib/time';
import { dayAfterLast, type Entry } from './entries';
import type { Flag } from './flags';

export interface Lane {
  entry: Entry;
  column: number;
  span: number;
  line: number;
  goesOn: boolean;
}

/** The items that a day leaves out. */
export interface Omitted {
  count: number;
  hasFlags: boolean;
  /** The line that counts them. */
  line: number;
}

export interface Row {
  /** By day. Each flag's index is its line. */
  flags: Flag[][];
  lanes: Lane[];
  /** By day. */
  omitted: (Omitted | null)[];
  /** The number of lines in use. */
  lines: number;
}

/** `hiddenElsewhere` has each day's number of other entries that the view leaves out. */
export function layOutRow(days: string[], allFlags: Flag[], entries: Entry[], linesMax: number, hiddenElsewhere = days.map(() => 0)): Row {
  const flags = days.map((day) => allFlags.filter((flag) => flag.day === day));
  const taken = flags.map((ofDay) => ofDay.map(() => true));
  const placed = place(days, entries, taken);

  const isCrowded = taken.map(({ length }, column) => length + Math.sign(hiddenElsewhere[column]!) > linesMax);
  const roomOn = (column: number) => (isCrowded[column] ? linesMax - 1 : linesMax);
  const fits = (lane: Lane) => columnsOf(lane).every((column) => lane.line < roomOn(column));

  const hidden = [...hiddenElsewhere];
  for (const lane of placed.filter((lane) => !fits(lane))) {
    for (const column of columnsOf(lane)) hidden[column]! += 1;
  }

  const omitted = flags.map(({ length }, column) => {
    const hiddenFlags = Math.max(0, length - roomOn(column));
    const count = hidden[column]! + hiddenFlags;
    return count === 0 ? null : { count, hasFlags: hiddenFlags > 0, line: Math.min(taken[column]!.length, linesMax - 1) };
  });
  const lineCounts = taken.map(({ length }, column) => (omitted[column] ? omitted[column].line + 1 : length));
  return { flags: flags.map((ofDay, column) => ofDay.slice(0, roomOn(column))), lanes: placed.filter(fits), omitted, lines: Math.max(...lineCounts) };
}

const columnsOf = ({ column, span }: Pick<Lane, 'column' | 'span'>): number[] => Array.from({ length: span }, (_, offset) => column + offset);

/** Gives each entry a line, and marks it in `taken`, which has the occupied lines by day. */
function place(days: string[], entries: Entry[], taken: boolean[][]): Lane[] {
  const [first, after] = [days[0]!, dayAfter(days.at(-1)!)];
  return entries
    .map((entry) => ({ entry, begins: entry.start.slice(0, 10), ends: dayAfterLast(entry) }))
    .filter(({ begins, ends }) => begins < after && ends > first)
    .map(({ entry, begins, ends }) => {
      const column = Math.max(0, days.indexOf(begins));
      return { entry, column, span: (ends >= after ? days.length : days.indexOf(ends)) - column, goesOn: ends > after };
    })
    .sort((a, b) => b.span - a.span || a.entry.start.localeCompare(b.entry.start) || a.entry.title.localeCompare(b.entry.title))
    .map((lane) => {
      const columns = columnsOf(lane);
      let line = 0;
      while (columns.some((at) => taken[at]![line])) line++;
      for (const at of columns) taken[at]![line] = true;
      return { ...lane, line };
    });
}
