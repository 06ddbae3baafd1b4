// The words and sentences of a text, which comparisons work with.

import { inStoredOrder } from '../lib/direction';

export interface Style {
  isBold?: boolean;
  isItalic?: boolean;
  isCode?: boolean;
  /** The level of the heading that the word is in. */
  level?: number;
  href?: string;
  /** Whether it is the address of the preceding link, which shows only where it is marked. */
  isAddress?: boolean;
}

/** A word, a number or a punctuation mark. */
export interface Word {
  text: string;
  /** The white space before it. */
  gap: string;
  style: Style;
}

export interface Span {
  text: string;
  style: Style;
}

/** A number such as 1,200.50 is one word, and so are "don't" and an address. */
const WORD = /\s+|(?:https?:\/\/|(?<=\]\())[^\s)]*[^\s).,;]|\d+(?:[.,:]\d+)*|[\p{L}\p{M}]+(?:['’]\p{L}+)*|\p{Extended_Pictographic}[\p{Emoji_Modifier}\ufe0f]?|./gsu;
const UNSPACED_SCRIPT = /[\p{sc=Han}\p{sc=Hiragana}\p{sc=Katakana}\p{sc=Thai}\p{sc=Lao}\p{sc=Khmer}]/u;
/** A period after these seldom ends a sentence: "U.S. Government", "Dr. Lee". */
const ABBREVIATION = /(?:\.\p{L}|\b(?:Mrs?|Ms|Dr|Prof|St|No|Nr|Art|Sec|vs|cf))\.$/u;
const wordSegmenter = new Intl.Segmenter('en', { granularity: 'word' });
const sentenceSegmenter = new Intl.Segmenter('en', { granularity: 'sentence' });

export const plainWords = (text: string): Word[] => wordsOf([{ text, style: {} }]);

export function wordsOf(spans: Span[]): Word[] {
  const words: Word[] = [];
  let gap = '';
  for (const { text: content, style } of spans) {
    const shown = inStoredOrder(content);
    // Part of an address would be misleading.
    for (const text of style.isAddress ? shown.split(/( )/) : split(shown)) {
      if (text.trim() === '') {
        gap += text;
      } else {
        words.push({ text, gap, style });
        gap = '';
      }
    }
  }
  return words;
}

function split(text: string): string[] {
  const runs: string[] = text.match(WORD) ?? [];
  return runs.flatMap((run) => (UNSPACED_SCRIPT.test(run) ? Array.from(wordSegmenter.segment(run), ({ segment }) => segment) : run));
}

export function sentencesOf(words: Word[]): Word[][] {
  // A line break within a block only wraps its sentence.
  const text = words.map(({ gap, text }) => gap.replaceAll('\n', ' ') + text).join('');
  const starts = new Set(Array.from(sentenceSegmenter.segment(text), ({ index }) => index));

  const sentences: Word[][] = [];
  let offset = 0;
  for (const word of words) {
    offset += word.gap.length;
    const last = sentences.at(-1);
    const isStart = starts.has(offset) && !word.style.isAddress;
    if (last && !(isStart && isComplete(last))) last.push(word);
    else sentences.push([word]);
    offset += word.text.length;
  }
  return sentences;
}

/** A clause's number, as in "b. Meals", is no sentence. */
const isComplete = (sentence: Word[]): boolean => sentence.length > 2 && !ABBREVIATION.test(textOf(sentence.slice(-3)));

/** Equal for words that look the same. A link's address is a word of its own, so a new address does not mark the link's text. */
export function keyOf({ text, style: { isBold, isItalic, isCode, level = 0, href } }: Word): string {
  return `${text}\t${[isBold, isItalic, isCode, href].map((has) => (has ? 1 : 0)).join('')}${level}`;
}

export const keyOfAll = (words: Word[]): string => words.map(keyOf).join('\n');
export const textOf = (words: Word[]): string => words.map(({ gap, text }) => gap + text).join('').trim();
export const withoutAddresses = (words: Word[]): Word[] => words.filter(({ style }) => !style.isAddress);
export const withGap = (gap: string, [first, ...rest]: Word[]): Word[] => (first ? [{ ...first, gap }, ...rest] : []);
