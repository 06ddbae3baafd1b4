// Finds what approving one side of a conflict would adopt beyond the values on its card.

import type { Passage, SideApproval } from '../lib/answers';
import { get } from '../lib/api';
import { t } from '../lib/texts';
import type { Policy } from '../lib/types';
import { adoptedOf, contentOn } from '../policies/amendments';
import { differencesOfTerms, type Difference } from '../policies/differences';
import { changedPassages } from '../policies/passages';
import { pathOf } from '../policies/requests';
import { textOf } from '../policies/text';
import type { Card, Offer } from './choices';
import { LONG_TEXT_CHARS } from './results';

export interface Unseen {
  changes: Difference[];
  /** A first proposal's whole text. */
  text?: string;
}

/** The node's label for a text that no amendment changes. */
const TEXT_LABEL = 'Text';
/** Every policy has these, and its page omits them too. */
const USUAL_TERMS = ['Status: confirmed', 'Event @type: Event', 'Event fasti:calendar: policies', 'Event showWithoutTime: true'];

/** `preview` is the approval's dry run. There are no changes if the card shows everything. */
export async function unseenTerms(card: Card, offer: Offer, preview: SideApproval): Promise<Unseen> {
  const chosenText = card.field === 'description' && typeof offer.value === 'string' ? offer.value : undefined;
  if (preview.whole) return firstProposal(preview, chosenText);

  const changes = differencesOfTerms(preview.others);
  if (chosenText === undefined || !preview.approved) return { changes };

  // A text is approved whole. If two authors clashed over meals and one also raised the hotel limit, both sides have the new limit.
  const policy = await get<Policy>(pathOf(preview));
  const adoptedText = textOf(contentOn((adoptedOf(policy) ?? policy).content, card.amendment ?? ''));
  const shown = wordingsOf(card.passages, card.choices.indexOf(offer));
  if (!differsOnlyIn(shown, adoptedText, chosenText)) changes.unshift(changedText(adoptedText, chosenText));
  return { changes };
}

async function firstProposal(preview: SideApproval, chosenText: string | undefined): Promise<Unseen> {
  const facts = preview.others.filter(({ label, after }) => label !== TEXT_LABEL && !USUAL_TERMS.includes(`${label}: ${after}`));
  // All of it is new, so marks would only make it harder to read.
  const changes = differencesOfTerms(facts.map((term) => ({ ...term, before: term.after })));
  if (!preview.others.some(({ label }) => label === TEXT_LABEL)) return { changes };

  // The node words a text without its formatting.
  const { content } = await get<Policy>(pathOf(preview));
  return { changes, text: chosenText ?? textOf(contentOn(content, '')) };
}

const changedText = (before: string, after: string): Difference => ({ key: 'text', name: t.policies.text, passages: changedPassages(before, after) });

const wordingsOf = (passages: Passage[] = [], side: number): string[] => passages.map(({ values }) => String(values[side]).trim());

/** Whether the old text has everything around these passages of the new one, in the same order. If in doubt, it says no. */
function differsOnlyIn(passages: string[], before: string, after: string): boolean {
  // Without passages, the card shows a short text whole.
  if (passages.length === 0) return after.length <= LONG_TEXT_CHARS;

  const around: string[] = [];
  let rest = after;
  for (const passage of passages) {
    const start = rest.indexOf(passage);
    if (passage === '' || start < 0) return false;
    around.push(rest.slice(0, start).trim());
    rest = rest.slice(start + passage.length);
  }
  around.push(rest.trim());

  let position = 0;
  for (const part of around) {
    const start = before.indexOf(part, position);
    if (start < 0) return false;
    position = start + part.length;
  }
  return before.trim().startsWith(around[0]!) && before.trim().endsWith(around.at(-1)!);
}
