// Words the results that a user chooses between, and marks where they differ.

import { diffArrays } from 'diff';
import type { Passage } from '../lib/answers';
import { isSame } from '../lib/patch';
import { t } from '../lib/texts';
import { format, isKnownZone, localNow, momentIn, readersZone } from '../lib/time';
import type { CalendarEvent } from '../lib/types';
import { withFields } from '../policies/amendments';
import { withColumnNames } from '../policies/lines';
import { meetingOf } from '../policies/meeting';
import { splitWords } from '../policies/passages';
import { partsOfTerm, spoken, termName } from '../policies/text';

export interface Excerpt {
  /** The term's name, if a result has several. */
  label?: string;
  before: string;
  runs: { text: string; differs: boolean }[];
  after: string;
}

export interface Result {
  /** Empty if the choice has no value. */
  excerpts: Excerpt[];
  /** The whole text, if the excerpts are only its differing passages. */
  whole?: string | undefined;
}

/** Beyond this many differing words, a text is marked whole. */
const maxEditLength = 1000;

/** The label of a policy's field, or of a member of a custom field. */
export const labelOfTerm = (field: string): string => (field.startsWith('fasti:') || !field.includes('/') ? termName(field) : field.split('/').map(spoken).join(' › '));

/** Values of a policy's field as its page shows them. Values that would read alike get their exact form too. */
export function describeTerms(field: string, values: unknown[], first: string): string[] {
  const texts = values.map((value) => {
    const parts = partsOfTerm(field, value ?? null, first);
    const lines = parts.map(({ name, value }) => (name === parts[0]!.name ? value : `${name}: ${value}`));
    return [...lines, ...(field === 'fasti:meeting' ? readersTime(withFields({}, { [field]: value }), first) : [])].join('\n') || t.policies.unset;
  });
  const isAmbiguous = (index: number) => texts.some((text, other) => text === texts[index] && !isSame(values[other], values[index]));
  return texts.map((text, index) => (isAmbiguous(index) ? `${text}\n${JSON.stringify(values[index])}` : text));
}

/** One result for each text. `passages` are the node's, in the same order. A list is shown whole. */
export function compare(texts: (string | undefined)[], passages: Passage[] = []): Result[] {
  const hasPassages = passages.length > 0 && passages.every(({ values }) => values.every((value) => typeof value === 'string'));
  return texts.map((text, side) => {
    if (text === undefined) return { excerpts: [] };
    if (!hasPassages) return { excerpts: [{ before: '', runs: mark(text, texts), after: '' }] };
    const excerpts = passages.map(({ before, values, after }) => {
      const wordings = values.map((value, index) => withColumnNames(String(value).trim(), texts[index] ?? ''));
      // A heading gets a line of its own.
      return { before: contextOf(before).replace(/^#+ (.*)$/, '$1\n'), runs: mark(wordings[side]!, wordings), after: contextOf(after).replace(/^#+ /, '\n') };
    });
    return { excerpts, whole: text };
  });
}

/** Part of a neighboring table row would only confuse. */
const contextOf = (text: string): string => (text.includes('|') ? '' : text.trim());

/** A meeting's rule is stated in its own zone. This is its start in the reader's, if that is another. */
export function readersTime(content: CalendarEvent, first: string): string[] {
  const meeting = meetingOf(content);
  if (!meeting || meeting.timeZone === readersZone || !isKnownZone(meeting.timeZone)) return [];
  const start = momentIn(meeting.timeZone, `${first || localNow().slice(0, 10)}T${meeting.time}`);
  return [t.meeting.yourTime(format({ hour: 'numeric', minute: '2-digit', timeZone: readersZone, timeZoneName: 'short' }).format(start))];
}

/** Marks the words of a text that any of the others lacks. */
export function mark(text: string, others: (string | undefined)[]): Excerpt['runs'] {
  const words = splitWords(text);
  const isLacking = lackingIn(others.map((other = text) => splitWords(other)), words);
  const runs: Excerpt['runs'] = [];
  for (const [index, word] of words.entries()) {
    const differs = word.trim() === '' ? isLacking(index - 1) && isLacking(index + 1) : isLacking(index);
    const last = runs.at(-1);
    if (last?.differs === differs) last.text += word;
    else runs.push({ text: word, differs });
  }
  return runs;
}

/** Returns a test of whether any of the others lacks the item at an index. */
export function lackingIn(others: string[][], items: string[]): (index: number) => boolean {
  const comparisons = others.map((other) => diffArrays(other, items, { maxEditLength })?.flatMap(({ value, added, removed }) => (removed ? [] : value.map(() => added))));
  return (index) => comparisons.some((lacks) => !lacks || lacks[index]);
}
