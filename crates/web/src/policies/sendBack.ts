// An approver's correction, which goes back to the request's author in one step.

import { get } from '../lib/api';
import { writePolicy } from '../lib/surprises';
import type { Policy } from '../lib/types';
import { isUnadopted } from './amendments';
import type { Clash, Side } from './merge';
import { pendingDraftOf, save, type Draft } from './proposal';
import { ifMatch, pathOf } from './requests';
import { t } from './texts';

/** Opens the request's terms. Unless the request is an amendment, the correction changes the same period. */
export function correctionOf(policy: Policy): Draft {
  const draft = pendingDraftOf(policy);
  return { ...draft, isAmendment: draft.isAmendment ?? false, sendsBack: true };
}

/** Saves the correction, and rejects the result. Like `save`, it returns the clashes that keep it from saving. */
export async function sendBack(policy: Policy, draft: Draft, choices: Record<string, Side>): Promise<Clash[]> {
  // Only a proposal keeps a change to a published policy from taking effect at once.
  const clashes = await save(policy, { ...draft, reason: undefined }, choices, !isUnadopted(policy));
  if (clashes.length > 0) return clashes;

  const corrected = await get<Policy>(pathOf(policy));
  await writePolicy('POST', `${pathOf(policy)}/reject`, { reason: draft.reason?.trim() || t.sendBack.reason }, ifMatch(corrected));
  return [];
}
