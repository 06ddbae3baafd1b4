// Parses Markdown. The library is large, so this script loads only when a policy's text is shown.

import { Lexer, Tokenizer, type Token } from 'marked';

/** A repeated link definition would vanish from the text, so definitions stay ordinary paragraphs. */
class WithoutDefinitions extends Tokenizer {
  override def() {
    return undefined;
  }
}

/** Line breaks stay, because many texts were not written as Markdown. */
export const parse = (text: string): Token[] => Lexer.lex(text, { gfm: true, breaks: true, tokenizer: new WithoutDefinitions() });
