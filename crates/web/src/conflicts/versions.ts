// Words the choices of a dispute, which are whole versions of a policy.

import { t } from '../lib/texts';
import { atZonedMoment } from '../lib/time';
import type { CalendarEvent, Conflict, Policy } from '../lib/types';
import { adoptedOf } from '../policies/amendments';
import { listOf } from '../policies/schedule';
import { daysOf } from '../policies/text';
import { signer } from '../views/said';
import type { Choice, Offer } from './choices';
import { mark, type Excerpt } from './results';
import { differingTerms, type Term } from './terms';

/** The current version comes first. `hasTerms` is true on a page that shows the policy's terms. */
export function versionsOf(conflict: Conflict, policy: Policy, hasTerms: boolean): { choices: Choice[]; notes: string[] } {
  const current = adoptedOf(policy)?.content;
  const offers = (conflict.card?.choices ?? []).map((offer) => ({ offer, content: contentOf(offer, policy) }));
  const versions = offers.filter(({ content }) => content).sort((a, b) => Number(b.content === current) - Number(a.content === current));
  const terms = differingTerms(versions.map(({ content }) => content!));

  const choices = versions.map(({ offer, content }, side): Choice => {
    const isWorkingCopy = offer.keep === 'approve';
    const authors = isWorkingCopy && policy.changed_by?.length ? policy.changed_by : offer.by ? [offer.by] : [];
    const state = isWorkingCopy ? 'proposed' : policy.approved.length > 0 ? 'approved' : 'published';
    return {
      // No version is approved unseen. New terms need their review, which also has their reasons and effects.
      offer: { ...offer, may: offer.may && !isWorkingCopy && (terms.length > 0 || hasTerms) },
      name: listOf([...new Set(authors.map(signer))]),
      badge: content === current ? t.needs.current : undefined,
      note: isWorkingCopy ? t.needs.combined : t.policies.stages[state],
      result: { excerpts: terms.length > 0 ? terms.map((term) => excerptOf(term, side)) : [plain(daysOf(content!))] },
      button: t.needs.keep,
      question: `${t.needs.keepsVersion} ${t.authoring.approves}`,
    };
  });
  const withdrawals = offers.filter(({ offer }) => offer.keep === 'withdraw').map(({ offer }) => withdrawal(conflict, offer));
  const rejections = policy.rejected?.filter(({ by }) => conflict.values.some(({ entry }) => entry === by.entry)) ?? [];
  const notes = rejections.map(({ by, reason }) => `${t.rejection.rejectedBy(signer(by), atZonedMoment(by.time))}: ${reason}`);
  return { choices: [...choices, ...withdrawals], notes };
}

/** An approved version is chosen by its digest, so the terms that are shown are those that it approves. */
function contentOf({ keep }: Offer, policy: Policy): CalendarEvent | undefined {
  if (keep === 'approve') return policy.content;
  return (keep === 'restore' ? adoptedOf(policy) : policy.approved.find(({ version }) => version === keep))?.content;
}

function withdrawal({ title, values }: Conflict, offer: Offer): Choice {
  const { by } = offer;
  // Only the node words the other decisions, such as a replacement.
  const side = values.find(({ entry }) => entry === by?.entry);
  return {
    offer,
    name: by ? signer(by) : '',
    note: side?.decision === 'withdrawn' ? t.policies.stages.revoked : side?.what,
    result: { excerpts: by ? [plain(t.needs.noVersion)] : [] },
    button: t.withdrawal.policy.button,
    question: t.policies.sure(title),
  };
}

const excerptOf = ({ label, values, isMarkdown }: Term, side: number): Excerpt => ({ label, before: '', runs: mark(values[side]!, values, isMarkdown), after: '' });
const plain = (text: string): Excerpt => ({ before: '', runs: mark(text, []), after: '' });
