// Saves the policy form as a change that awaits approval.

import { Contested, change, type Seen } from '../calendar/writes';
import type { Policy } from '../lib/answers';
import { ask, get, segment } from '../lib/api';
import { directory } from '../lib/directory.svelte';
import { contested, isSame } from '../lib/patch';
import { todaysContent } from './amendments';
import { changedFields, changes, formOf, type Form } from './form';

export interface Draft {
  /** The version that the form started from. */
  seen: Seen;
  form: Form;
  /** The day that the user chose for the change. Empty for a correction. */
  from?: string;
  /** Another user's values for the same fields, and the version that has them. */
  theirs?: string;
  over?: Seen;
}

/** An ordinary event can be approved too, but cannot be published or amended. */
export const canAmend = ({ uid, policy, terms }: Policy): boolean => directory.hasLevel3 && Boolean(terms) && uid === `policy-${policy}`;

/** A change to a running meeting applies from today by default, so that past meetings stay. */
export function firstDayOf({ seen, form, from }: Draft, { terms }: Policy): string {
  const hasRun = terms?.timeline.some((period) => period.standing === 'in_force' && period.from < terms.on);
  return from ?? (terms && hasRun && !isSame(form.meeting, formOf(seen.event).meeting) ? terms.on : '');
}

/** Throws `Contested` if another user has changed one of the same fields. */
export async function proposeChange(policy: Policy, draft: Draft): Promise<void> {
  const path = `/v1/policies/${segment(policy.uid)}`;
  const before = formOf(draft.seen.event);
  const fields = changedFields(draft.form, before);
  let [base, patch] = [draft.over ?? draft.seen, changes(draft.form, before)];
  if (canAmend(policy) && Object.keys(fields).length > 0) {
    const latest = await get<Policy>(path);
    const event = todaysContent(latest);
    const theirs = contested(base.event, event, patch);
    if (theirs.length > 0) throw new Contested(theirs, { etag: latest.etag, event });
    const payload = { ...fields, policy_id: policy.policy, 'fasti:review': 'proposal', 'fasti:from': firstDayOf(draft, policy) || undefined };
    const { body } = await ask<{ etag: string }>('POST', '/v1/publish', { type: 'policy_update', payload }, ifMatch(latest));
    if (!patch.links) return;
    // A payload has no documents.
    [base, patch] = [{ etag: body.etag, event }, { links: patch.links }];
  }
  if (canAmend(policy) && patch.links) patch['fasti:policy'] = { 'fasti:review': 'proposal' };
  const { seen } = await change(policy.uid, base, patch);
  await ask('POST', `${path}/propose`, {}, ifMatch(seen));
}

const ifMatch = ({ etag }: { etag: string }) => ({ 'if-match': `"${etag}"` });
