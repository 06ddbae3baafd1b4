// Finds a conflict's passages in the text that both authors started from.

import { align } from '../wording/align';
import { plainWords } from '../wording/words';

interface Sentence {
  text: string;
  start: number;
}

/** The node ends a passage only after a sentence or a line. */
const SENTENCE = /\S.*?(?:[.!?](?=\s)|[。！？]|$)/gmu;

const sentencesOf = (text: string): Sentence[] => Array.from(text.matchAll(SENTENCE), ({ 0: text, index }) => ({ text, start: index }));

/** For each passage, the part of the original that the sides' wordings replace. `passages[n][side]` is a part of `texts[side]`. */
export function originalPassages(original: string, texts: string[], passages: string[][]): string[] {
  const old = sentencesOf(original);
  const replaced = passages.map((): Sentence[] => []);

  for (const [side, text] of texts.entries()) {
    const sources = sourcesOf(old, sentencesOf(text));
    let end = 0;
    for (const [index, wordings] of passages.entries()) {
      const wording = wordings[side]!.trim();
      const start = text.indexOf(wording, end);
      if (start < 0 || wording === '') continue;
      end = start + wording.length;
      for (const [sentence, source] of sources) {
        if (sentence.start < end && sentence.start + sentence.text.length > start) replaced[index]!.push(...source);
      }
    }
  }
  return replaced.map((sentences) => spanOf(original, sentences));
}

/** For each sentence of a side, the original sentences that it repeats or replaces. */
function sourcesOf(original: Sentence[], side: Sentence[]): [Sentence, Sentence[]][] {
  const matches = align(original, side, ({ text }) => text, ({ text }) => plainWords(text));
  return matches.flatMap(({ kind, before, after }) => after.map((sentence, index): [Sentence, Sentence[]] => [sentence, kind === 'same' ? [before[index]!] : before]));
}

/** The text from the first of these sentences to the last. */
function spanOf(text: string, sentences: Sentence[]): string {
  const sorted = [...sentences].sort((a, b) => a.start - b.start);
  const [first, last] = [sorted[0], sorted.at(-1)];
  return first && last ? text.slice(first.start, last.start + last.text.length) : '';
}
