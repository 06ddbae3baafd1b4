// Finds a search's words in a text. Like the node, it ignores case, punctuation and Latin accents, so "1000" matches "1,000".

export interface Run {
  text: string;
  isMatch: boolean;
}

const PUNCTUATION = '[^\\p{L}\\p{N}\\s]*';
/** Letters that Unicode does not decompose. */
const BASE_LETTERS: Record<string, string> = { đ: 'd', ħ: 'h', ı: 'i', ł: 'l', ø: 'o' };
const CHARS_BEFORE = 60;
const EXCERPT_CHARS = 180;

/** Splits a text into its matches and the parts between them. */
export function runsOf(text: string, words: string): Run[] {
  const patterns = patternsOf(words);
  if (patterns.length === 0) return [{ text, isMatch: false }];

  const composed = text.normalize();
  const parts = withoutAccents(text).split(new RegExp(`(${patterns.join('|')})`, 'iu'));
  let end = 0;
  return parts.map((part, index) => {
    const start = end;
    end += part.length;
    return { text: composed.slice(start, end), isMatch: index % 2 === 1 };
  });
}

/** The passages with the most words. Having them as a phrase counts as one more. Empty if no passage has a word. */
export function bestMatches<T>(passages: T[], textOf: (passage: T) => string, words: string): T[] {
  const patterns = patternsOf(words);
  if (patterns.length > 1) patterns.push(patterns.join('[^\\p{L}\\p{N}]+'));

  const scores = passages.map((passage) => patterns.filter((pattern) => contains(textOf(passage), pattern)).length);
  const best = scores.reduce((highest, score) => Math.max(highest, score), 1);
  return passages.filter((_, index) => scores[index] === best);
}

export const hasAllWords = (text: string, words: string): boolean => patternsOf(words).every((pattern) => contains(text, pattern));

/** The best passage of a Markdown text, shortened around its match. Empty if the text has none of the words. */
export function excerptOf(markdown: string, words: string): string {
  const [line] = bestMatches(markdown.split('\n').map(withoutMarkup), String, words);
  if (!line) return '';

  const [sentence = line] = bestMatches(line.split(/(?<=[.!?]) /), String, words);
  const sentenceStart = line.indexOf(sentence);
  const matchStart = sentenceStart + runsOf(sentence, words)[0]!.text.length;
  const start = Math.max(sentenceStart, matchStart - CHARS_BEFORE);

  let excerpt = line.slice(start, start + EXCERPT_CHARS);
  // Half of a number would read as another number.
  if (start > sentenceStart) excerpt = `… ${excerpt.replace(/^\S{0,30} /, '')}`;
  if (start + EXCERPT_CHARS < line.length) excerpt = `${excerpt.replace(/ \S{0,30}$/, '')} …`;
  return excerpt;
}

/** One regular expression for each word. It has only the word's letters and digits, so nothing needs escaping. */
function patternsOf(words: string): string[] {
  return withoutAccents(words).split(/\s+/).flatMap((word) => word.match(/[\p{L}\p{N}]/gu)?.join(PUNCTUATION) ?? []);
}

/** Removes Latin accents. Each letter keeps its position in the composed text. */
function withoutAccents(text: string): string {
  return text.normalize().replace(/[^ -~]/g, (letter) => {
    const base = letter.toLowerCase().normalize('NFD')[0]!;
    return /[a-z]/.test(base) ? base : (BASE_LETTERS[base] ?? letter);
  });
}

const contains = (text: string, pattern: string): boolean => new RegExp(pattern, 'iu').test(withoutAccents(text));

export function withoutMarkup(line: string): string {
  return line
    .trim()
    .replace(/^(#+|[-*>]) |^\||\|$|\*\*/g, '')
    .replace(/\[([^[\]]+)\]\(http[^\s()]+(?: +(?:"[^"]*"|'[^']*'|\([^()]*\)))?\)/g, '$1')
    .replace(/ ?\| ?/g, ' · ')
    .trim();
}
