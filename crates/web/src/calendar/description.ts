// Google Calendar and Outlook put HTML in descriptions without declaring it. The card shows its text.

import { isWebAddress } from '../lib/links';

/** A closing tag or a line break. Plain text such as "a <b" or "<ann@example.org>" has neither. */
const HTML = /<(\/(a|b|i|u|p|em|strong|span|div|font|li|td|h[1-6]|body|html)|br\s*\/?)>/i;
const BLOCK = /^(P|DIV|UL|OL|TABLE|TR|H[1-6]|BLOCKQUOTE)$/;

/** The parsed document is inert, and only its text reaches the page. */
export function readable(description: string): string {
  if (!HTML.test(description)) return description;
  // Even an inert document reports inline styles as violations of the Content-Security-Policy.
  const unstyled = description.replace(/<(\/?)style\b/gi, '<$1template').replace(/<[^<>]*>/g, (tag) => tag.replace(/\sstyle\s*=/gi, ' data-style='));
  return textOf(new DOMParser().parseFromString(unstyled, 'text/html').body).replace(/\n\s*\n/g, '\n\n').trim();
}

function textOf(node: Node): string {
  if (node instanceof Text) return node.data;
  if (node.nodeName === 'SCRIPT') return '';
  if (node.nodeName === 'BR') return '\n';
  const text = Array.from(node.childNodes, textOf).join('');
  const link = node instanceof HTMLAnchorElement ? node.getAttribute('href') : null;
  if (isWebAddress(link) && link !== text.trim()) return `${text} (${link})`;
  if (node.nodeName === 'LI') return `• ${text.trim()}\n`;
  return BLOCK.test(node.nodeName) ? `\n${text}\n` : /^T[DH]$/.test(node.nodeName) ? `${text} ` : text;
}
