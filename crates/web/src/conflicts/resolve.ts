// Sends a choice. It asks first only if there is more to say than the card shows.

import { announceWrite, segment } from '../lib/api';
import { confirm } from '../lib/confirm.svelte';
import { undoably } from '../lib/notices.svelte';
import { isSame } from '../lib/patch';
import { affectsPolicy, writeAndWarn, writePolicy } from '../lib/surprises';
import { t } from '../lib/texts';
import type { Conflict } from '../lib/types';
import type { Choice, Offer } from './choices';
import { conflictsOf } from './list.svelte';

/** Returns whether the conflict was resolved. */
export async function resolve({ id, kind, uid = '', title }: Conflict, { offer, button, question }: Choice, reason: string | undefined): Promise<boolean> {
  const [path, { keep }] = [`/v1/conflicts/${segment(id)}/resolve`, offer];
  const warnings = kind === 'fork' ? [{ english: offer.text }] : [];
  if ((question || warnings.length > 0) && !(await confirm({ title, text: question ?? '', warnings, action: button, isDanger: kind === 'dispute' && keep === 'withdraw' }))) return false;
  return undoably(async () => {
    if (kind === 'field') await checkOffered(uid, id, offer);
    await (affectsPolicy(uid) ? writePolicy : writeAndWarn)('POST', path, { keep, reason });
  }, t.today.decided);
}

/** A field accepts any value, so an outdated choice would undo the edits that were made since it was shown. */
async function checkOffered(uid: string, id: string, offer: Offer) {
  const offers = (await conflictsOf(uid)).find((conflict) => conflict.id === id)?.card?.choices;
  if (offers?.some(({ keep, value }) => isSame([keep, value], [offer.keep, offer.value]))) return;
  announceWrite();
  throw new Error(t.policies.stale);
}
