// Formats what approving one side of a conflict would adopt beyond the values on its card.

import type { ChangedTerm, SideApproval } from '../lib/answers';
import { get } from '../lib/api';
import type { Policy } from '../lib/types';
import { contentOn } from '../policies/amendments';
import { differenceOfTexts, differencesOfTerms, type Unseen } from '../policies/differences';
import { pathOf } from '../policies/requests';
import { textOf } from '../policies/text';
import { loadParser } from '../wording/parser.svelte';
import type { Card, Offer } from './choices';
import { nameOfTerm } from './labels';

/** Whether a term is a text that no amendment changes. */
const isOnlyText = ({ field, from, until }: ChangedTerm): boolean => field === 'description' && !from && !until;

/** `preview` is the approval's dry run, and `adopted` the field's adopted value. There are no changes if the card shows everything. */
export async function unseenTerms(card: Card, offer: Offer, preview: SideApproval, adopted: unknown): Promise<Unseen> {
  await loadParser();
  const chosenText = card.field === 'description' && typeof offer.value === 'string' ? offer.value : undefined;
  if (preview.whole) return firstProposal(preview, chosenText);

  // The node only quotes a text's changed passages. The whole texts add their headings and column names.
  const quotes = preview.others.filter(({ field, from, until }) => field === card.field && from === card.amendment && !until);
  if (quotes.length === 0 || chosenText === undefined || typeof adopted !== 'string') return { changes: differencesOfTerms(preview.others) };
  const text = { ...differenceOfTexts(adopted, chosenText), name: nameOfTerm(card.label, card.field, card.amendment) };
  return { changes: [text, ...differencesOfTerms(preview.others.filter((term) => !quotes.includes(term)))] };
}

/** Shows a policy whose terms are all new. */
export function wholePolicy(terms: ChangedTerm[], text: string): Unseen {
  const facts = terms.filter((term) => !isOnlyText(term));
  // All of it is new, so marks would only make it harder to read.
  return { changes: differencesOfTerms(facts.map((term) => ({ ...term, before: term.after }))), text };
}

async function firstProposal(preview: SideApproval, chosenText: string | undefined): Promise<Unseen> {
  if (!preview.others.some(isOnlyText)) return wholePolicy(preview.others, '');

  // The node words a text without its formatting.
  const { content } = await get<Policy>(pathOf(preview));
  return wholePolicy(preview.others, chosenText ?? textOf(contentOn(content, '')));
}
