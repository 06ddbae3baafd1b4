// Compares two versions of a policy by the terms that they give each day.

import { diffArrays } from 'diff';
import { isSame } from '../lib/patch';
import { t } from '../lib/texts';
import { DAY, atWall, wall } from '../lib/time';
import type { CalendarEvent } from '../lib/types';
import { amendmentsOf, contentOn } from './amendments';
import { datesOf } from './dates';
import type { Attachment } from './documents';
import { partsOf } from './text';

export interface Piece {
  text: string;
  is: 'same' | 'added' | 'removed';
  file?: Attachment | undefined;
}

/** A changed value, or changed paragraphs with the heading above them. */
export interface Passage {
  heading?: string | undefined;
  pieces: Piece[];
}

export interface Difference {
  key: string;
  name: string;
  passages: Passage[];
}

/** Beyond this many changed words or lines, a passage counts as rewritten. */
const maxEditLength = 1000;

/** A difference that does not hold on all days has its days in its name. */
export function differences(before: CalendarEvent, after: CalendarEvent): Difference[] {
  const first = [datesOf(before).start, datesOf(after).start].sort()[0]!;
  const days = ['', ...new Set([before, after].flatMap(amendmentsOf).map(([day]) => day).filter((day) => day > first))].sort();
  const runs: { difference: Difference; from: string; next: string | undefined }[] = [];
  for (const [index, from] of days.entries()) {
    for (const difference of compare(contentOn(before, from), contentOn(after, from))) {
      const run = runs.find((run) => run.next === from && isSame(run.difference, difference));
      if (run) run.next = days[index + 1];
      else runs.push({ difference, from, next: days[index + 1] });
    }
  }
  return runs.map(({ difference, from, next }) => {
    const last = next && dayBefore(next);
    const period = last ? t.policies.days(atWall(from || first || last, true), atWall(last, true)) : from && t.timeline.from(atWall(from, true));
    return period ? { ...difference, name: `${period}: ${difference.name}` } : difference;
  });
}

/** Compares the terms on an amendment's day with those before it. */
export const amendmentChanges = (content: CalendarEvent, day: string): Difference[] =>
  compare(day > datesOf(content).start ? contentOn(content, dayBefore(day)) : content, contentOn(content, day));

const dayBefore = (day: string) => new Date(wall(day) - DAY).toISOString().slice(0, 10);

function compare(before: CalendarEvent, after: CalendarEvent): Difference[] {
  const [old, now] = [before, after].map((content) => new Map(partsOf(content).map((part) => [part.key, part])));
  return [...new Map([...old!, ...now!])].flatMap(([key, { name }]) => {
    const both = [old!.get(key), now!.get(key)];
    const readAlike = both[0]?.value === both[1]?.value;
    const [was, is] = both.map((part) => (readAlike && part?.exact ? `${part.value} (${part.exact})` : (part?.value ?? ''))) as [string, string];
    const [oldFile, newFile] = both.map((part) => part?.file);
    if (was === is && oldFile?.href === newFile?.href) return [];
    if (key === 'text' || key === 'title') return { key, name, passages: changedParagraphs(was, is) };
    const added = was === is ? t.documents.replaced(is) : is;
    // Part of a date or an amount would be misleading.
    const pieces: Piece[] = [{ text: was || t.policies.unset, is: 'removed', file: oldFile }, { text: ' → ', is: 'same' }, { text: added || t.policies.unset, is: 'added', file: newFile }];
    return { key, name, passages: [{ pieces }] };
  });
}

function changedParagraphs(before: string, after: string): Passage[] {
  const linesOf = (text: string) => text.split(/\r?\n/).filter((line) => line.trim() !== '');
  const runs = diffArrays(linesOf(before), linesOf(after), { maxEditLength });
  if (!runs) return [{ pieces: changedWords(before, after) }];
  const passages: Passage[] = [];
  let heading: string | undefined;
  for (const [index, { added, removed, value }] of runs.entries()) {
    if (removed && runs[index + 1]?.added) continue;
    const old = removed ? value : runs[index - 1]?.removed ? runs[index - 1]!.value : [];
    if (added || removed) passages.push({ heading, pieces: changedWords(old.join('\n'), added ? value.join('\n') : '') });
    if (!removed) heading = value.filter((line) => /^#+ /.test(line)).at(-1)?.replace(/^#+ /, '') ?? heading;
  }
  return passages.length > 0 ? passages : [{ pieces: [{ text: t.reading.onlySpacing, is: 'same' }] }];
}

function changedWords(before: string, after: string): Piece[] {
  // A number such as 1,200.50 is one word.
  const wordsOf = (text: string): string[] => text.match(/\d+(?:[.,:]\d+)*|[\p{L}\p{M}]+|\s+|./gu) ?? [];
  const pieces = diffArrays(wordsOf(before), wordsOf(after), { maxEditLength })?.map(({ value, added, removed }): Piece => ({ text: value.join(''), is: added ? 'added' : removed ? 'removed' : 'same' }));
  return pieces ?? [{ text: before, is: 'removed' }, { text: '\n', is: 'same' }, { text: after, is: 'added' }];
}
