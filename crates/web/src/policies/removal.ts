// Removes an amendment. The node takes its changes out of later ones.

import { confirm } from '../lib/confirm.svelte';
import { t } from '../lib/texts';
import { atWall } from '../lib/time';
import type { Policy } from '../lib/types';
import { attempt, savePolicy } from './requests';

/** After a confirmation, proposes to remove the amendment of a day. Returns whether it did. */
export async function removeAmendment(policy: Policy, day: string): Promise<boolean> {
  const title = t.timeline.amendment(atWall(day, true));
  const answer = await confirm({ title, text: t.authoring.removes, action: t.authoring.remove, isDanger: true, hasReason: true });
  if (!answer) return false;

  const terms = { 'fasti:amendments': { [day]: null } };
  return attempt(() => savePolicy(policy, { terms, then: 'propose', reason: answer.reason }), t.policies.proposed(policy.title));
}
