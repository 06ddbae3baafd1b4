// The Markdown parser, which loads on demand. Until it is there, or if it cannot load, texts show as they were typed.

import type { Token } from 'marked';
import { blocksOf, plainBlocks, type Block } from './blocks';

let parse = $state.raw<(text: string) => Token[]>();

export const loadParser = (): Promise<unknown> => import('../policies/markdown').then((module) => (parse = module.parse), () => {});

/** Starts to load the parser if necessary. A view that calls this renders again once it is there. */
export function tokensOf(markdown: string): Token[] | undefined {
  if (!parse) void loadParser();
  try {
    return parse?.(markdown);
  } catch {
    // Extreme nesting overflows the parser's stack.
    return undefined;
  }
}

export function readBlocks(markdown: string): Block[] {
  const tokens = tokensOf(markdown);
  return tokens ? blocksOf(tokens) : plainBlocks(markdown);
}
