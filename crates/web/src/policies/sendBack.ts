// Sends a request back to its author, with an approver's correction if there is one.

import type { Policy } from '../lib/types';
import { savePolicy, type Edits } from './requests';
import { t } from './texts';

/** Fails if the policy has been edited, proposed or decided on since the approver saw it. */
export function sendBackWith(seen: Policy, edits: Edits, reason: string | undefined) {
  const isCorrected = Boolean(edits.terms ?? edits.patch);
  return savePolicy(seen, { ...edits, then: 'send_back', reason: reason?.trim() || (isCorrected ? t.sendBack.reason : t.sendBack.uncorrected) });
}
