// Prepares words for the overview's search, which compares punctuation literally.

const OUTER_PUNCTUATION = /^\p{P}+|\p{P}+$/gu;

/** The words without quotes or other punctuation around them, and with one kind of apostrophe. */
export function spelledWith(apostrophe: string, words: string): string {
  const bare = words.normalize().split(/\s+/).map((word) => word.replace(OUTER_PUNCTUATION, ''));
  return bare.join(' ').trim().replace(/['’]/g, apostrophe) || words;
}
