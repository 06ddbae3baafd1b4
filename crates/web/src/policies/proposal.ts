// Saves the policy form as a draft, or as a change that awaits approval.

import { get } from '../lib/api';
import { t } from '../lib/texts';
import type { CalendarEvent, JsonObject, Policy } from '../lib/types';
import { adoptedOf, amendedDay, amendmentsOf, contentOn, isUnadopted } from './amendments';
import { datesOf } from './dates';
import { nameOf } from './documents';
import { changedFields, changes, datedChanges, formOf, isUndated, type Form } from './form';
import { mergeForms, type Clash, type Side } from './merge';
import { pathOf, savePolicy, type Edits } from './requests';
import { sendBackWith } from './sendBack';

export interface Draft {
  /** The terms that the form started from. */
  seen: { event: CalendarEvent };
  form: Form;
  /** What the form's edits were made on, if not on `seen`. */
  base?: Form;
  /** Whether changed terms apply from a day, or correct their period. Undefined until the user has answered. */
  isAmendment?: boolean | undefined;
  /** The first day of an amendment. */
  from?: string | undefined;
  /** The first day of the period that a correction changes, unless that is today's. */
  period?: string | undefined;
  /** The day of the amendment that is being edited. Choosing another day moves it. */
  amendment?: string;
  reason?: string | undefined;
  /** Present if an approver corrects a request, and rejects it with the same save: the revision that they reviewed. */
  sendsBack?: string;
}

/** Starts from the working copy's terms on that day, or today. A change to a policy that has not begun is a correction by default. */
export function draftOf({ content, terms }: Policy, day?: string): Draft {
  const [today, { start }] = [terms?.on ?? '', datesOf(content)];
  const event = contentOn(content, day || today);
  const periodOf = (day: string) => amendmentsOf(content).filter(([from]) => from <= day).at(-1)?.[0] ?? start;
  const period = day && periodOf(day) !== periodOf(today) ? periodOf(day) : undefined;
  return { seen: { event }, form: formOf(event), isAmendment: start > today ? false : undefined, from: day, period };
}

/** Reopens the pending amendment, if there is one. */
export function pendingDraftOf(policy: Policy): Draft {
  const amendment = policy.changed && canAmend(policy) ? amendedDay((adoptedOf(policy) ?? policy).content, policy.content) : undefined;
  return amendment ? { ...draftOf(policy, amendment), isAmendment: true, amendment } : draftOf(policy);
}

/** Opens the request's terms. Unless the request is an amendment, the correction changes the same period. */
export function correctionOf(policy: Policy): Draft {
  const draft = pendingDraftOf(policy);
  return { ...draft, isAmendment: draft.isAmendment ?? false, sendsBack: policy.revision ?? policy.etag };
}

/** An ordinary event can be approved too, but cannot be published or amended. */
export const canAmend = ({ uid, policy, terms }: Policy): boolean => Boolean(terms) && uid === `policy-${policy}`;

const baseOf = ({ base, seen }: Draft) => base ?? formOf(seen.event);
const editedTerms = (draft: Draft) => datedChanges(draft.form, baseOf(draft));

const amends = (draft: Draft) => Boolean(draft.amendment || (draft.isAmendment && editedTerms(draft).length > 0));

/** Whether the form must ask from when the change applies. Dates and deadlines are the same on all days, and a due date alone is an extension. */
export const needsDay = (draft: Draft): boolean => amends(draft) || editedTerms(draft).some((field) => field !== 'fasti:implement_by');

/** The day whose terms the draft changes. Empty for today's. */
export const firstDayOf = (draft: Draft): string => (amends(draft) ? draft.from : editedTerms(draft).length > 0 ? draft.period : '') ?? '';

/** Merges the form into the latest version. If a clash has no choice, it saves nothing and returns all clashes. */
export async function save(policy: Policy, draft: Draft, choices: Record<string, Side>, submits: boolean): Promise<Clash[]> {
  const latest = await get<Policy>(pathOf(policy));
  const isReviewed = !draft.sendsBack || draft.sendsBack === (latest.revision ?? latest.etag);
  if (!isReviewed || isUnadopted(policy) !== isUnadopted(latest)) throw new Error(t.policies.stale);
  const [from, isAmendment] = [canAmend(latest) ? firstDayOf(draft) : '', amends(draft)];
  const { form: theirs } = draftOf(latest, draft.amendment ?? from);
  const base = { ...baseOf(draft) };
  // A new amendment's due date opens its own request, so it cannot clash with another period's.
  const isNew = isAmendment && !draft.amendment && !amendmentsOf(latest.content).some(([day]) => day === from);
  if (isNew && draft.form.due !== base.due) base.due = theirs.due;
  const { form, clashes } = await mergeForms(base, draft.form, theirs, choices);
  if (clashes.some(({ key }) => !choices[key])) return clashes;

  const edits = canAmend(latest) ? editsOf(latest, draft, form, theirs) : nonEmpty({ patch: changes(form, theirs) });
  const reason = draft.reason?.trim() || undefined;
  if (draft.sendsBack) {
    await sendBackWith(latest, edits, reason);
    return [];
  }

  if (Object.keys(edits).length === 0) {
    const needsProposal = latest.changed && latest.proposed.length === 0;
    if (!needsProposal && clashes.length === 0 && !isUnadopted(latest)) throw new Error(t.authoring.unchanged);
    // Only an edit or a proposal can store a reason.
    if (reason && !submits) throw new Error(t.authoring.unchanged);
  }
  await savePolicy(latest, { ...edits, then: submits ? 'propose' : undefined, reason });
  return [];
}

const nonEmpty = (edits: Edits): Edits => Object.fromEntries(Object.entries(edits).filter(([, fields]) => Object.keys(fields).length > 0));

/** The edits that turn the latest version's form, `theirs`, into the merged one. */
function editsOf(latest: Policy, draft: Draft, form: Form, theirs: Form): Edits {
  const from = firstDayOf(draft);
  const fields = changedFields(form, theirs);
  const patch = changes(form, theirs);
  const removed = Object.entries(theirs.documents).find(([id]) => !(id in form.documents));
  if (removed && amends(draft)) throw new Error(t.authoring.undatedDocument(nameOf(removed[1])));

  const correctsOriginal = !amends(draft) && from === theirs.first && amendmentsOf(latest.content).every(([day]) => day > from);
  if (correctsOriginal && Object.keys(fields).length > 0) {
    // A publication from the first day would be an amendment. Only a patch reaches the original terms.
    const terms = { ...(patch['fasti:policy'] as JsonObject), documents: fields['fasti:documents'], replaces: fields['fasti:replaces'] };
    return { patch: { ...patch, 'fasti:policy': terms } };
  }

  const dated = from && !Object.keys(fields).every(isUndated) ? { 'fasti:from': from } : {};
  const moved = draft.amendment && draft.amendment !== from ? { 'fasti:amendments': move(latest.content, draft.amendment, from) } : {};
  // A payload has no inline documents.
  return nonEmpty({ terms: { ...fields, ...dated, ...moved }, patch: patch.links ? { links: patch.links } : {} });
}

/** The value of `fasti:amendments` that moves one to another day. Its text builds on its neighbors', so it cannot pass them. */
function move(content: CalendarEvent, from: string, to: string): JsonObject {
  const [passed, ...others] = amendmentsOf(content).filter(([day]) => (day >= from && day <= to) || (day >= to && day <= from));
  if (others.length > 0) throw new Error(t.authoring.cannotMove);
  if (passed?.[0] !== from) throw new Error(t.policies.stale);
  return { [from]: null, [to]: { ...passed[1], 'fasti:meeting': [passed[1]['fasti:meeting']].flat()[0] } };
}
