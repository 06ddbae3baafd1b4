// Saves the policy form as a draft, or as a change that awaits approval.

import { change } from '../calendar/writes';
import { get, segment, withQuery } from '../lib/api';
import { directory } from '../lib/directory.svelte';
import { isSame } from '../lib/patch';
import { writeChecked } from '../lib/surprises';
import { t } from '../lib/texts';
import type { CalendarEvent, JsonObject, Policy } from '../lib/types';
import { amendmentsOf, contentOn, isUnadopted } from './amendments';
import { updateAndCarry } from './carry';
import { nameOf } from './documents';
import { changedFields, changes, formOf, type Form } from './form';
import { mergeForms, type Clash, type Side } from './merge';
import { ifMatch, pathOf, type Written } from './requests';

export interface Draft {
  /** The terms that the form started from. */
  seen: { event: CalendarEvent };
  form: Form;
  /** The day that the user chose for the change. Empty for a correction. */
  from?: string | undefined;
  /** Whether a day is required. */
  isAmendment?: boolean;
  /** The day of the amendment that is being edited. Choosing another day moves it. */
  amendment?: string;
  reason?: string | undefined;
}

/** Starts from the working copy's terms on that day, or today. */
export function draftOf({ content, terms }: Policy, from?: string): Draft {
  const event = contentOn(content, from || (terms?.on ?? ''));
  return { seen: { event }, form: formOf(event), from, isAmendment: from !== undefined };
}

/** An ordinary event can be approved too, but cannot be published or amended. */
export const canAmend = ({ uid, policy, terms }: Policy): boolean => directory.hasLevel3 && Boolean(terms) && uid === `policy-${policy}`;

/** A change to a running meeting applies from today by default, so that past meetings stay. */
export function firstDayOf({ seen, form, from }: Draft, { terms }: Policy): string {
  const hasRun = terms?.timeline.some((period) => period.standing === 'in_force' && period.from < terms.on);
  return from ?? (terms && hasRun && !isSame(form.meeting, formOf(seen.event).meeting) ? terms.on : '');
}

/** Merges the form into the latest version. If a clash has no choice, it saves nothing and returns all clashes. */
export async function save(policy: Policy, draft: Draft, choices: Record<string, Side>, submits: boolean): Promise<Clash[]> {
  const latest = await get<Policy>(pathOf(policy));
  if (isUnadopted(policy) !== isUnadopted(latest)) throw new Error(t.policies.stale);
  const from = canAmend(latest) ? firstDayOf(draft, latest) : '';
  const { seen: { event }, form: theirs } = draftOf(latest, draft.amendment ?? from);
  const base = formOf(draft.seen.event);
  // A new amendment's due date opens its own request, so it cannot clash with another period's.
  const isNew = draft.isAmendment && !draft.amendment && !amendmentsOf(latest.content).some(([day]) => day === from);
  if (isNew && draft.form.due !== base.due) base.due = theirs.due;
  const { form, clashes } = mergeForms(base, draft.form, theirs, choices);
  if (clashes.some(({ key }) => !choices[key])) return clashes;

  const moved = draft.amendment && draft.amendment !== from ? move(latest.content, draft.amendment, from) : undefined;
  const fields = changedFields(form, theirs);
  // A save can take several requests, and only one of them has the reason.
  let reason = draft.reason?.trim() || undefined;
  let [etag, patch] = [latest.etag, changes(form, theirs)];
  if (Object.keys({ ...fields, ...patch, ...moved }).length === 0 && (!latest.changed || latest.proposed.length > 0) && clashes.length === 0 && !isUnadopted(latest)) throw new Error(t.authoring.unchanged);
  if (canAmend(latest)) {
    const review = { 'fasti:review': submits ? 'proposal' : undefined };
    const removed = Object.entries(theirs.documents).find(([id]) => !(id in form.documents));
    if (removed && draft.isAmendment) throw new Error(t.authoring.undatedDocument(nameOf(removed[1])));
    if (!draft.isAmendment && from === theirs.first && amendmentsOf(latest.content).every(([day]) => day > from) && Object.keys(fields).length > 0) {
      // A publication from the first day would be an amendment. Only a patch reaches the original terms.
      const terms = { ...(patch['fasti:policy'] as JsonObject), documents: fields['fasti:documents'], replaces: fields['fasti:replaces'], ...review };
      // The carry reports on the text and the documents.
      const carried = /overrides this change to "(Text|Documents)"/;
      const { body } = await writeChecked<Written>('PATCH', withQuery(`/v1/events/${segment(latest.uid)}`, { reason }), { ...patch, 'fasti:policy': terms }, ifMatch(latest), carried);
      await updateAndCarry({ ...latest, etag: body.etag }, from, form, review);
      return [];
    }
    if (moved || Object.keys(fields).length > 0) {
      const day = draft.amendment ?? (from || latest.terms!.on);
      ({ etag } = await updateAndCarry(latest, day > theirs.first ? day : theirs.first, form, { ...fields, ...review, 'fasti:from': from || undefined }, moved, reason));
      if (!patch.links) return [];
      reason = undefined;
    }
    // A payload has no inline documents.
    patch = patch.links ? { links: patch.links, 'fasti:policy': review } : {};
  }
  if (Object.keys(patch).length > 0) ({ etag } = (await change(latest.uid, { etag, event }, patch, submits ? undefined : reason)).seen);
  else if (reason && !submits) throw new Error(t.authoring.unchanged);
  if (submits) await writeChecked('POST', withQuery(`${pathOf(latest)}/propose`, { reason }), {}, ifMatch({ etag }));
  return [];
}

/** The value of `fasti:amendments` that moves one to another day. Its text builds on its neighbors', so it cannot pass them. */
function move(content: CalendarEvent, from: string, to: string): JsonObject {
  const [passed, ...others] = amendmentsOf(content).filter(([day]) => (day >= from && day <= to) || (day >= to && day <= from));
  if (others.length > 0) throw new Error(t.authoring.cannotMove);
  if (passed?.[0] !== from) throw new Error(t.policies.stale);
  return { [from]: null, [to]: { ...passed[1], 'fasti:meeting': [passed[1]['fasti:meeting']].flat()[0] } };
}
