// Converts pasted HTML, as from Word or Google Docs, to Markdown. This script loads with the first paste.

import TurndownService from 'turndown';
import { t } from '../lib/texts';
import { numeral, scripted } from './typography';

/** The Content-Security-Policy refuses styles even in a document that is only parsed, so they are kept under this name. */
const STYLE = 'data-style';
const styleOf = (element: Element) => element.getAttribute(STYLE) ?? '';
const oneLine = (text: string) => text.replace(/\s+/g, ' ').trim();

const converter = new TurndownService({ headingStyle: 'atx', bulletListMarker: '-', emDelimiter: '*', hr: '---' })
  .remove(['script', 'title'])
  .addRule('picture', { filter: (node) => node.hasAttribute('data-picture'), replacement: (_, node) => `[${node.textContent}]` })
  .addRule('anchor', { filter: (node) => node.nodeName === 'A' && !/^https?:/i.test(node.getAttribute('href') ?? ''), replacement: withAddress })
  // Google Docs wraps everything in a <b> of normal weight, and marks bold text with a style.
  .addRule('weight', {
    filter: (node) => /^(B|SPAN)$/.test(node.nodeName) && /(^|;)\s*font-weight/.test(styleOf(node)),
    replacement: (content, node) => (/font-weight:\s*(bold|[6-9]00)/.test(styleOf(node)) && content.trim() ? `**${content}**` : content),
  })
  .addRule('title', { filter: (node) => node.classList.contains('MsoTitle'), replacement: (content) => `\n\n# ${oneLine(content)}\n\n` })
  // Fasti fits a text's headings into the page's outline, and records the levels that the author wrote.
  .addRule('ownHeading', { filter: (node) => /^[1-6]$/.test(node.getAttribute('data-fasti-depth') ?? ''), replacement: (content, node) => `\n\n${'#'.repeat(Number(node.getAttribute('data-fasti-depth')))} ${oneLine(content)}\n\n` })
  .addRule('wordList', { filter: (node) => node.nodeName === 'P' && node.hasAttribute('data-marker'), replacement: (content, node) => wordListItem(content, node) })
  .addRule('clause', { filter: (node) => node.nodeName === 'LI' && node.hasAttribute('data-marker'), replacement: (content, node) => `- ${node.getAttribute('data-marker')} ${content.trim().replaceAll('\n', '\n    ')}\n` })
  .addRule('struck', { filter: (node) => node.hasAttribute('data-struck'), replacement: (content) => `[${t.authoring.struck}: ${content}]` })
  .addRule('table', { filter: 'table', replacement: (_, node) => table(node as HTMLTableElement) });

/** Only web links are shown as links, so other addresses become text. Bookmarks lead nowhere outside their document. */
function withAddress(content: string, link: HTMLElement): string {
  const address = /^(?:mailto|tel):([^?]+)/i.exec(link.getAttribute('href') ?? '')?.[1];
  if (!address || link.textContent?.includes(address)) return content;
  return `${content} (${address})`;
}

/** A cell has only one line, so semicolons keep its paragraphs apart: 5 and 600 must not read as "5 600". */
function cellText(cell: HTMLTableCellElement): string {
  const lines = converter.turndown(cell).split('\n').map(oneLine).filter(Boolean);
  const text = lines.join('\n').replace(/(?<![.,:;!?])\n/g, '; ');
  return oneLine(text).replaceAll('|', '\\|');
}

/** Word has no list elements. Each item is a paragraph, with its level in a style and its marker as text. */
function wordListItem(content: string, item: Element): string {
  const marker = item.getAttribute('data-marker')!;
  const levelOf = (one: Element | null) => (one?.hasAttribute('data-marker') ? Number(/level(\d)/.exec(styleOf(one))?.[1] ?? 1) : 0);
  // Four spaces without a parent item would begin a block of code.
  let depth = 0;
  for (let level = levelOf(item), above = item.previousElementSibling; levelOf(above) > 0; above = above!.previousElementSibling) {
    if (levelOf(above) < level) [level, depth] = [levelOf(above), depth + 1];
  }
  // Clauses are cited by their numbers, so one that Markdown lacks, such as "(a)" or "2.1", stays in the text.
  const start = /^\d+[.)]$/.test(marker) ? marker : marker.length > 1 ? `- ${marker}` : '-';
  return `${levelOf(item.previousElementSibling) ? '' : '\n\n'}${'    '.repeat(depth)}${start} ${oneLine(content)}\n`;
}

/** A Markdown table needs a header row, and has one line for each cell. */
function table({ rows }: HTMLTableElement): string {
  const cellsOf = (cell: HTMLTableCellElement) => Array<string>(cell.colSpan).fill(cellText(cell));
  const grid = [...rows].map((row) => [...row.cells].map((cell) => ({ cell, texts: cellsOf(cell) })));
  const lines = grid.map((): string[] => []);
  for (const [index, row] of grid.entries()) {
    for (const { cell, texts } of row) {
      let column = 0;
      while (lines[index]![column] !== undefined) column += 1;
      // Markdown has no merged cells, so each row and column that a cell spans repeats its value.
      for (const line of lines.slice(index, index + Math.max(1, cell.rowSpan))) texts.forEach((text, offset) => (line[column + offset] = text));
    }
  }
  const columns = Array.from({ length: Math.max(0, ...lines.map((line) => line.length)) }, (_, column) => column);
  lines.splice(1, 0, columns.map(() => '---'));
  return `\n\n${lines.map((line) => `| ${columns.map((column) => line[column] ?? '').join(' | ')} |`).join('\n')}\n\n`;
}

const LIST_TYPES: Record<string, string> = { 'lower-alpha': 'a', 'lower-latin': 'a', 'upper-alpha': 'A', 'upper-latin': 'A', 'lower-roman': 'i', 'upper-roman': 'I' };
const listTypeOf = (element: Element) => /list-style(?:-type)?:\s*([\w-]+)/.exec(styleOf(element))?.[1]?.replace(/.+/, (name) => LIST_TYPES[name] ?? '1') ?? element.getAttribute('type');

/** Gives the items of a lettered or roman list their markers. */
function markClauses(list: HTMLOListElement) {
  let number = list.start - 1;
  for (const item of list.querySelectorAll<HTMLLIElement>(':scope > li')) {
    number = item.value || number + 1;
    const type = listTypeOf(item) ?? listTypeOf(list) ?? '';
    if (/^[ai]$/i.test(type)) item.setAttribute('data-marker', `${numeral(number, type)}.`);
  }
}

/** Rewrites raised and lowered text, and marks struck text. It works on text nodes, because the formatting can span blocks. */
function markText(node: Node, script?: 'super' | 'sub', isStruck = false) {
  if (node instanceof Element) {
    const own = node.nodeName === 'SUP' ? 'super' : node.nodeName === 'SUB' ? 'sub' : (/vertical-align:\s*(super|sub)\b/.exec(styleOf(node))?.[1] as typeof script);
    const strikes = /^(S|DEL|STRIKE)$/.test(node.nodeName) || /text-decoration[^;]*line-through/.test(styleOf(node));
    for (const child of [...node.childNodes]) markText(child, own ?? script, isStruck || strikes);
  } else if (node instanceof Text && node.data.trim()) {
    if (script) node.data = node.data.replace(/\S(.*\S)?/s, (text) => scripted(text, script));
    if (!isStruck) return;
    const mark = node.ownerDocument.createElement('span');
    mark.setAttribute('data-struck', '');
    node.replaceWith(mark);
    mark.append(node);
  }
}

/** A text cannot hold pictures, so each leaves a mark in its place. Returns their number. */
function markPictures(body: HTMLElement, label: string): number {
  let count = 0;
  for (const picture of body.querySelectorAll('img, svg:not(svg *), v\\:imagedata')) {
    const description = oneLine(picture.getAttribute('alt') ?? picture.querySelector('title')?.textContent ?? '');
    const isEmoji = /^\p{Extended_Pictographic}[^\p{L}\p{N}]*$/u.test(description);
    const isDecoration = picture.getAttribute('aria-hidden') === 'true' || picture.getAttribute('width') === '1';
    if (isEmoji || isDecoration) {
      picture.replaceWith(isEmoji ? description : '');
      continue;
    }

    const mark = body.ownerDocument.createElement('span');
    mark.setAttribute('data-picture', '');
    mark.textContent = description ? `${label}: ${description}` : label;
    picture.replaceWith(mark);
    count += 1;
  }
  return count;
}

/** Words that are copied from one heading, item or cell arrive inside it, but belong in the line at the cursor. */
function unwrapBlocks(body: HTMLElement) {
  for (const block of body.querySelectorAll('h1, h2, h3, h4, h5, h6, ul, ol, li, table, thead, tbody, tfoot, tr, th, td')) block.replaceWith(...block.childNodes, ' ');
}

/** `pictureLabel` stands in for each picture. */
export function markdownOf(html: string, pictureLabel: string, shape: 'blocks' | 'inline'): { text: string; pictures: number } {
  const inert = html.replace(/<style[^]*?<\/style>|<(link|base)\b[^>]*>/gi, '').replace(/<\w[^>]*>/g, (tag) => tag.replace(/\sstyle=/gi, ` ${STYLE}=`));
  const { body } = new DOMParser().parseFromString(inert, 'text/html');
  if (shape === 'inline') unwrapBlocks(body);
  for (const marker of body.querySelectorAll(`[${STYLE}*="mso-list:Ignore"], p [${STYLE}*="mso-list: Ignore"]`)) {
    const item = marker.closest('p');
    if (!item) continue;
    item.setAttribute('data-marker', oneLine(marker.textContent ?? ''));
    marker.remove();
  }
  // A tooltip is not part of the copied words, and Fasti's own tooltips repeat the address.
  for (const link of body.querySelectorAll('a')) link.removeAttribute('title');
  body.querySelectorAll('ol').forEach(markClauses);
  const pictures = markPictures(body, pictureLabel);
  markText(body);
  const text = converter.turndown(body).replaceAll('\u00a0', ' ').replace(/\n\s*\n/g, '\n\n').replace(/^(#+ .*)$/gm, (heading) => heading.replace(/ +/g, ' ').replaceAll('\\.', '.'));
  return { text, pictures };
}
