// Sends a choice. It asks first only if there is more to say than the card shows.

import { segment } from '../lib/api';
import { confirm } from '../lib/confirm.svelte';
import { undoably } from '../lib/notices.svelte';
import { affectsPolicy, writeAndWarn, writePolicy } from '../lib/surprises';
import { t } from '../lib/texts';
import type { Conflict } from '../lib/types';
import type { Choice } from './choices';

/** Returns whether the conflict was resolved. */
export async function resolve({ id, kind, uid = '', title, card }: Conflict, { offer, button, question }: Choice, reason: string | undefined): Promise<boolean> {
  const [path, { keep }] = [`/v1/conflicts/${segment(id)}/resolve`, offer];
  const warnings = kind === 'fork' ? [{ english: offer.text }] : [];
  if ((question || warnings.length > 0) && !(await confirm({ title, text: question ?? '', warnings, action: button, isDanger: kind === 'dispute' && keep === 'withdraw' }))) return false;

  // A field accepts any value, so an outdated choice would undo the edits that were made since it was shown.
  const seen = kind === 'field' ? { choices: card!.choices.length, values: [offer.value] } : undefined;
  const write = affectsPolicy(uid) ? writePolicy : writeAndWarn;
  return undoably(() => write('POST', path, { keep, seen, reason }), t.today.decided);
}
