// Words the results that a user chooses between, and marks where they differ.

import type { Passage } from '../lib/answers';
import { withoutMarkup } from '../lib/matches';
import { isSame } from '../lib/patch';
import { t } from '../lib/texts';
import { format, isKnownZone, localNow, momentIn, readersZone } from '../lib/time';
import type { CalendarEvent } from '../lib/types';
import { withFields } from '../policies/amendments';
import { withColumnNames } from '../policies/lines';
import { meetingOf } from '../policies/meeting';
import { partsOfTerm, spoken, termName } from '../policies/text';
import { matchEqual } from '../wording/align';
import { isRow, plainBlocks, type Block } from '../wording/blocks';
import { readBlocks } from '../wording/parser.svelte';
import { joinedWords } from '../wording/passages';
import { changedPieces } from '../wording/pieces';
import { plainWords, withGap, type Word } from '../wording/words';
import { originalPassages } from './original';

export interface Excerpt {
  /** The term's name, if a result has several. */
  label?: string;
  before: string;
  runs: { words: Word[]; differs: boolean }[];
  after: string;
}

export interface Result {
  /** Empty if the choice has no value. */
  excerpts: Excerpt[];
  /** The whole text, if the excerpts are only its differing passages. */
  whole?: string | undefined;
}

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
export function compare(texts: (string | undefined)[], passages: Passage[] | undefined, isMarkdown: boolean): Result[] {
  if (!areOfTexts(passages) && areLongAndDifferent(texts)) return compareSentences(texts, isMarkdown);

  return texts.map((text, side) => {
    if (text === undefined) return { excerpts: [] };
    if (!areOfTexts(passages)) return { excerpts: [{ before: '', runs: mark(text, texts, isMarkdown), after: '' }] };
    const excerpts = passages.map(({ before, values, after }) => {
      const wordings = values.map((value, index) => withColumnNames(String(value).trim(), texts[index] ?? '', '\n'));
      // The passage's heading gets a line of its own. The next section's is left out.
      const lead = contextOf(before, isMarkdown) + (isHeading(before) ? '\n' : '');
      return { before: lead, runs: mark(wordings[side]!, wordings, isMarkdown), after: isHeading(after) ? '' : contextOf(after, isMarkdown) };
    });
    return { excerpts, whole: text };
  });
}

/** The parts of the original that correspond to the results of `compare`. */
export function originalExcerpts(original: string, texts: (string | undefined)[], passages: Passage[] | undefined, isMarkdown: boolean): Excerpt[] {
  const sides = texts.map((text) => text ?? '');
  const excerptOf = (text: string): Excerpt => ({ before: '', runs: mark(withColumnNames(text, original, '\n'), [], isMarkdown), after: '' });
  if (areOfTexts(passages)) return originalPassages(original, sides, passages.map(({ values }) => values.map(String))).map(excerptOf);
  return [excerptOf(original.length > LONG_TEXT_CHARS ? differingSentences([original, ...sides])[0]! : original)];
}

function areOfTexts(passages: Passage[] | undefined): passages is Passage[] {
  return passages !== undefined && passages.length > 0 && passages.every(({ values }) => values.every((value) => typeof value === 'string'));
}

function areLongAndDifferent(texts: (string | undefined)[]): texts is string[] {
  return new Set(texts).size > 1 && texts.every((text) => text !== undefined && text.length > LONG_TEXT_CHARS);
}

/** For long texts in which the node has found no passages. */
function compareSentences(texts: string[], isMarkdown: boolean): Result[] {
  const excerpts = differingSentences(texts);
  return excerpts.map((excerpt, side) => ({ excerpts: [{ before: '', runs: mark(excerpt, excerpts, isMarkdown), after: '' }], whole: texts[side] }));
}

/** Part of a neighboring table row, or of a word, would only confuse. */
function contextOf(text: string, isMarkdown: boolean): string {
  if (text.includes('|')) return '';
  const words = text.trim().replace(/^…\S* /, '… ').replace(/ \S*…$/, ' …');
  return isMarkdown ? withoutMarkup(words) : words;
}

const isHeading = (line: string): boolean => /^\s*#+ /.test(line);

/** A meeting's rule is stated in its own zone. This is its start in the reader's, if that is another. */
export function readersTime(content: CalendarEvent, first: string): string[] {
  const meeting = meetingOf(content);
  if (!meeting || meeting.timeZone === readersZone || !isKnownZone(meeting.timeZone)) return [];
  const start = momentIn(meeting.timeZone, `${first || localNow().slice(0, 10)}T${meeting.time}`);
  return [t.meeting.yourTime(format({ hour: 'numeric', minute: '2-digit', timeZone: readersZone, timeZoneName: 'short' }).format(start))];
}

/** Marks the words of a text that any of the others lacks. A sentence that differs throughout is marked whole. */
export function mark(text: string, others: (string | undefined)[], isMarkdown = false): Excerpt['runs'] {
  const read = (source: string) => wordsOfBlocks(isMarkdown ? readBlocks(source) : plainBlocks(source));
  const words = read(text);
  const pieces = others.flatMap((other = text) => (other === text ? [] : changedPieces(read(other), words)));
  const differing = new Set(pieces.filter(({ is }) => is === 'added' || is === 'restyled').flatMap((piece) => piece.words));

  const runs: Excerpt['runs'] = [];
  for (const word of words) {
    const differs = differing.has(word);
    const last = runs.at(-1);
    if (last?.differs === differs) last.words.push(word);
    else runs.push({ words: [word], differs });
  }
  return runs;
}

/** A card has no room for a table, so a row becomes a line. */
function wordsOfBlocks(blocks: Block[]): Word[] {
  const lineOf = (cells: Word[][]) => cells.flatMap((cell, index) => (index > 0 ? [...plainWords(' ·'), ...withGap(' ', cell)] : cell));
  return joinedWords(blocks.map((block) => (isRow(block) ? { marker: '', depth: 0, words: lineOf(block.cells) } : block)));
}

/** Returns a test of whether any of the others lacks the item at an index. */
function lackingIn(others: string[][], items: string[]): (index: number) => boolean {
  const comparisons = others.map((other) => matchEqual(other, items, String).flatMap(({ kind, after }) => after.map(() => kind !== 'same')));
  return (index) => comparisons.some((lacks) => lacks[index]);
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
