// Decides whether a paste needs conversion to Markdown. The converter is large, and loads only if it does.

import { isWebAddress } from '../lib/links';

const BLOCK = /<(h[1-6]|li|table|p)[\s>]/i;
const PICTURE = /<(img|svg|v:imagedata)[\s>/]/i;
const LINK = /href=["']?(https?|mailto|tel):/i;
const RAISED_OR_STRUCK = /<(sup|sub|s|del|strike)[\s>]|<[^<>]*(line-through|vertical-align:\s*su)/i;
/** Google Docs wraps everything in a <b> of normal weight, and marks bold text with a style. */
const EMPHASIS = /<(strong|em|i)[\s>]|<b(?![^<>]*["';\s]font-weight:\s*normal)[\s>]|<span[^<>]*["';\s]font-weight:\s*(bold|[6-9]00)/i;
/** A code editor's emphasis is only syntax highlighting. */
const SOURCE_CODE = /<pre[\s>]|<div[^<>]*white-space:\s*pre[;"]/i;

export const hasPictures = (html: string): boolean => PICTURE.test(html);

/** Whether a paste is several `blocks`, or formatted words that go `inline` at the cursor, or says no more than its `plain` text. */
export function shapeOf(html: string, plain: string): 'blocks' | 'inline' | 'plain' {
  if (BLOCK.test(html) && plain.trim().includes('\n')) return 'blocks';
  if (hasPictures(html) || RAISED_OR_STRUCK.test(html)) return 'inline';
  // Some browsers copy their address bar as a link with the page's title.
  if (isWebAddress(plain.trim()) || SOURCE_CODE.test(html)) return 'plain';
  return LINK.test(html) || EMPHASIS.test(html) ? 'inline' : 'plain';
}
