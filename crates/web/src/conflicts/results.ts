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
/** Of a longer text, a card shows only the differences. */
const LONG_TEXT_CHARS = 400;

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
  if (!hasPassages && areLongAndDifferent(texts)) return compareSentences(texts);

  return texts.map((text, side) => {
    if (text === undefined) return { excerpts: [] };
    if (!hasPassages) return { excerpts: [{ before: '', runs: mark(text, texts), after: '' }] };
    const excerpts = passages.map(({ before, values, after }) => {
      const wordings = values.map((value, index) => withColumnNames(String(value).trim(), texts[index] ?? '', '\n'));
      // The passage's heading gets a line of its own. The next section's is left out.
      return { before: contextOf(before).replace(/^#+ (.*)$/, '$1\n'), runs: mark(wordings[side]!, wordings), after: contextOf(after).replace(/^#+ .*/, '') };
    });
    return { excerpts, whole: text };
  });
}

function areLongAndDifferent(texts: (string | undefined)[]): texts is string[] {
  return new Set(texts).size > 1 && texts.every((text) => text !== undefined && text.length > LONG_TEXT_CHARS);
}

/** For long texts in which the node has found no passages. */
function compareSentences(texts: string[]): Result[] {
  const excerpts = differingSentences(texts);
  return excerpts.map((excerpt, side) => ({ excerpts: [{ before: '', runs: mark(excerpt, excerpts), after: '' }], whole: texts[side] }));
}

/** Part of a neighboring table row, or of a word, would only confuse. */
const contextOf = (text: string): string => (text.includes('|') ? '' : text.trim().replace(/^…\S* /, '… ').replace(/ \S*…$/, ' …'));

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
function lackingIn(others: string[][], items: string[]): (index: number) => boolean {
  const comparisons = others.map((other) => diffArrays(other, items, { maxEditLength })?.flatMap(({ value, added, removed }) => (removed ? [] : value.map(() => added))));
  return (index) => comparisons.some((lacks) => !lacks || lacks[index]);
}

/** Each text's sentences that another lacks, under their headings. Texts stay whole if that would hide a difference, as of order. */
export function differingSentences(texts: string[]): string[] {
  const sentences = texts.map((text) => withColumnNames(text, text, ' · ').split(/(?<=\S{3}[.!?])\s+|\n/).filter((sentence) => sentence.trim() !== ''));
  const excerpts = sentences.map((own) => {
    const isLacking = lackingIn(sentences, own);
    const lines: string[] = [];
    let heading: string | undefined;
    for (const [index, sentence] of own.entries()) {
      const title = /^#+ (.*)/.exec(sentence)?.[1];
      heading = title ?? heading;
      if (!isLacking(index)) continue;
      if (heading) lines.push(heading);
      if (title === undefined) lines.push(sentence);
      heading = undefined;
    }
    return lines.join('\n');
  });
  return new Set(excerpts).size === new Set(texts).size ? excerpts : texts;
}
