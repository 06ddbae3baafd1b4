// The Markdown that a policy's page and its comparisons format. Everything else shows as it was typed.

import type { Tokens } from 'marked';
import { isWebAddress } from '../lib/links';

export const NESTING_MAX = 24;

/** Formatting would hide another kind of address, or an address without a text. */
export const isPlainLink = ({ href, text }: Tokens.Link): boolean => isWebAddress(href) && text.trim() !== '';

/** A link's address and title. Its tooltip shows both, and a comparison marks a change to either. */
export const targetOf = ({ href, title }: Tokens.Link): string => (title ? `${href} "${title}"` : href);

/** Formatting would hide the cells beyond the header's. */
export function isPlainTable({ raw, header }: Tokens.Table): boolean {
  return raw.split('\n').every((line) => line.trim().replace(/^\||\|$|\\\|/g, '').split('|').length <= header.length);
}

/** "2.1", "3.", "(a)", "b." or "iv)", but not the amount in "2.5 days". */
const CLAUSE_NUMBER = /^\**(\d+(\.\d+)+\.?(?!\**\s+\p{Ll})|\((\d+|[a-z]{1,2}|[ivxl]+)\)|(\d+|[a-zA-Z]|[ivxl]+|[IVXL]+)\\?[.)]|\([A-Z]+\))\**\s/u;

/** Markdown lacks such numbers, so these clauses are written as the items of a bulleted list. They need no bullet. */
export const hasClauseNumber = ({ text }: Tokens.ListItem): boolean => CLAUSE_NUMBER.test(text);
