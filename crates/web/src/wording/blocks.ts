// Flattens parsed Markdown into paragraphs and table rows that know their section, so that one can be shown without the others.

import type { MarkedToken, Token, Tokens } from 'marked';
import { hasClauseNumber, isPlainLink, isPlainTable, NESTING_MAX, targetOf } from './tokens';
import { plainWords, textOf, withoutAddresses, wordsOf, type Span, type Style, type Word } from './words';

export interface Paragraph {
  /** Its section's heading. A heading is in its own section. */
  heading?: string | undefined;
  /** A list item's bullet or number, or the sign of a quotation. */
  marker: string;
  /** The number of lists and quotations around it. */
  depth: number;
  words: Word[];
}

export interface Row {
  heading?: string | undefined;
  /** All rows of a table share one array, which is also the header's `cells`. */
  columns: Word[][];
  cells: Word[][];
}

export type Block = Paragraph | Row;

export const isRow = (block: Block): block is Row => 'cells' in block;
export const isHeading = (block: Block): boolean => !isRow(block) && block.words[0]?.style.level !== undefined;

const BULLETS = ['•', '◦', '▪'];

export function blocksOf(tokens: Token[]): Block[] {
  let heading: string | undefined;
  return flatten(tokens, 0).map((block) => {
    if (!isRow(block) && isHeading(block)) heading = textOf(withoutAddresses(block.words));
    return { ...block, heading };
  });
}

/** For a text that is not Markdown. */
export const plainBlocks = (text: string): Paragraph[] => paragraphsOf(plainWords(text), 0);

function flatten(tokens: Token[], depth: number): Block[] {
  return (tokens as MarkedToken[]).flatMap((token): Block[] => {
    const asTyped = () => paragraphsOf(plainWords(token.raw), depth);
    if (depth > NESTING_MAX) return asTyped();
    switch (token.type) {
      case 'heading':
        return paragraphsOf(inlineWords(token.tokens, { level: token.depth }), depth);
      case 'paragraph':
      case 'text':
        return token.tokens ? paragraphsOf(inlineWords(token.tokens), depth) : asTyped();
      case 'blockquote':
        return flatten(token.tokens, depth + 1).map((block) => (isRow(block) ? block : { ...block, marker: block.marker || '›' }));
      case 'list':
        return token.items.flatMap((item) => itemBlocks(item, token.ordered, depth));
      case 'table':
        return isPlainTable(token) ? rowsOf(token) : asTyped();
      default:
        return asTyped();
    }
  });
}

function itemBlocks(item: Tokens.ListItem, isOrdered: boolean, depth: number): Block[] {
  const bullet = hasClauseNumber(item) ? '' : BULLETS[Math.min(depth, BULLETS.length - 1)]!;
  const marker = isOrdered ? `${parseInt(item.raw)}.` : bullet;
  const blocks = flatten(item.tokens, depth + 1);

  const [first, ...rest] = blocks;
  if (!first || isRow(first)) return [{ marker, depth: depth + 1, words: [] }, ...blocks];
  // An item can begin with another list.
  return [{ ...first, marker: `${marker} ${first.marker}`.trim() }, ...rest];
}

function rowsOf({ header, rows }: Tokens.Table): Row[] {
  const cellsOf = (row: Tokens.TableCell[]) => row.map(({ tokens }) => inlineWords(tokens));
  const columns = cellsOf(header);
  return [columns, ...rows.map(cellsOf)].map((cells) => ({ columns, cells }));
}

/** Each line is a paragraph, because many texts were not written as Markdown. A line that continues a sentence is none. */
function paragraphsOf(words: Word[], depth: number): Paragraph[] {
  const paragraphs: Paragraph[] = [];
  for (const [index, word] of words.entries()) {
    const continuesSentence = /^\p{Ll}{2}/u.test(word.text) && !/^[.:;!?]$/.test(words[index - 1]?.text ?? '');
    if (index === 0 || (word.gap.includes('\n') && !continuesSentence)) paragraphs.push({ marker: '', depth, words: [{ ...word, gap: '' }] });
    else paragraphs.at(-1)!.words.push(word);
  }
  return paragraphs;
}

const inlineWords = (tokens: Token[], style: Style = {}): Word[] => wordsOf(spansOf(tokens, style, 0));

function spansOf(tokens: Token[], style: Style, depth: number): Span[] {
  return (tokens as MarkedToken[]).flatMap((token): Span[] => {
    const asTyped = [{ text: token.raw, style }];
    if (depth > NESTING_MAX) return asTyped;
    switch (token.type) {
      case 'strong':
        return spansOf(token.tokens, { ...style, isBold: true }, depth + 1);
      case 'em':
        return spansOf(token.tokens, { ...style, isItalic: true }, depth + 1);
      case 'codespan':
        return [{ text: token.text, style: { ...style, isCode: true } }];
      case 'escape':
        return [{ text: token.text, style }];
      case 'br':
        return [{ text: '\n', style }];
      case 'link': {
        if (!isPlainLink(token)) return asTyped;
        const target = targetOf(token);
        const address = token.text === target ? [] : [{ text: ` (${target})`, style: { isAddress: true } }];
        return [...spansOf(token.tokens, { ...style, href: token.href }, depth + 1), ...address];
      }
      default:
        return asTyped;
    }
  });
}
