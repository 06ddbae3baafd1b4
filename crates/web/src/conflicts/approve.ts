// Settles a conflict by approving one side. It asks first only if the approval covers more than the card shows, or has a warning.

import type { SideApproval } from '../lib/answers';
import { confirmed, post, Problem, segment } from '../lib/api';
import { confirm } from '../lib/confirm.svelte';
import { notices } from '../lib/notices.svelte';
import { warningsOf } from '../lib/surprises';
import { t } from '../lib/texts';
import type { Conflict } from '../lib/types';
import type { Unseen } from '../policies/differences';
import { attempt, isStale } from '../policies/requests';
import type { Offer } from './choices';
import { unseenTerms } from './unseen';
import UnseenTerms from './UnseenTerms.svelte';

interface Options {
  reason: string | undefined;
  /** The field's adopted value, if it is known. */
  adopted: unknown;
  /** Called if the node does not allow the approval, as when another conflict blocks it. */
  refused: () => void;
}

/** Returns whether the conflict was settled. */
export async function approveSide({ id, title, card }: Conflict, offer: Offer, { reason, adopted, refused }: Options): Promise<boolean> {
  const path = `/v1/conflicts/${segment(id)}/approve`;
  // With the ETag, the approval fails if the policy has changed since the card was read.
  const choice = { keep: offer.keep, etag: card!.etag };

  let preview: SideApproval;
  let unseen: Unseen;
  try {
    // The approval itself asks for a confirmation, so its preview must not be refused.
    preview = await post<SideApproval>(confirmed(`${path}?dry_run=true`), { ...choice, with_others: true });
    unseen = await unseenTerms(card!, offer, preview, adopted);
  } catch (error) {
    notices.fail(isStale(error) ? t.policies.stale : error);
    if (error instanceof Problem && error.status === 403) refused();
    return false;
  }

  const warnings = warningsOf(preview);
  const hasUnseen = unseen.changes.length > 0;
  if (hasUnseen || warnings.length > 0) {
    const text = preview.whole ? t.needs.approvesWhole : t.needs.approvesOthers;
    const details = hasUnseen ? { text, terms: { View: UnseenTerms, ...unseen } } : {};
    if (!(await confirm({ title, ...details, warnings, action: t.needs.approveSide }))) return false;
  }

  const done = preview.approved ? t.policies.signed(title) : t.today.decided;
  return attempt(() => post(path, { ...choice, with_others: preview.others.length > 0, reason }), done);
}
