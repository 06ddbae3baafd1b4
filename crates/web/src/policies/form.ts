// What people write of a policy, and what that changes of it.

import { difference, isSame } from '../lib/patch';
import { isDay } from '../lib/time';
import type { CalendarEvent, JsonObject } from '../lib/types';
import { audienceOf, type Office } from './audience';
import { customFieldsOf, customPayloadOf, type CustomField } from './custom';
import { datesOf } from './dates';
import { documentsOf, filesOf, type Attachment, type StoredFile } from './documents';
import { meetingForm, meetingOf, storedMeeting, type MeetingForm } from './meeting';
import { deadlinesOf, textOf } from './text';

export interface Form {
  title: string;
  first: string;
  last: string;
  text: string;
  /** By link ID. */
  documents: Record<string, Attachment>;
  files: StoredFile[];
  /** The predecessor's ID, or empty. */
  replaces: string;
  /** Null means all offices. */
  offices: Office[] | null;
  meeting: MeetingForm | null;
  deadlines: { name: string; day: string }[];
  /** The sign-off due date, or empty. */
  due: string;
  custom: CustomField[];
}

export function formOf(content: CalendarEvent): Form {
  const { start, end } = datesOf(content);
  const [offices, meeting, due] = [audienceOf(content), meetingOf(content), content['fasti:policy']?.implementBy];
  return {
    title: content.title ?? '',
    first: start,
    last: end,
    // A text area has only line feeds.
    text: textOf(content).replace(/\r\n?/g, '\n'),
    documents: documentsOf(content),
    files: filesOf(content),
    replaces: String(content['fasti:policy']?.replaces ?? ''),
    offices: offices.length > 0 ? offices.map(({ office, name }) => ({ office, name })) : null,
    meeting: meeting && meetingForm(meeting, start),
    deadlines: deadlinesOf(content),
    due: isDay(due) ? due : '',
    custom: customFieldsOf(content),
  };
}

/** Fills in the fields that a draft from an earlier release lacks. */
export const completed = (form: Form, content: CalendarEvent = {}): Form => ({ ...formOf(content), ...form });

export const officesOf = ({ offices }: Form) => offices?.slice().sort((a, b) => (a.office < b.office ? -1 : 1));
export const daysByName = ({ deadlines }: Form) => Object.fromEntries(deadlines.map(({ name, day }) => [name.trim(), day]));

/** The payload that publishes a new policy. */
export const payloadOf = (number: string, form: Form): JsonObject => ({
  ...customPayloadOf(form.custom),
  policy_id: number,
  title: form.title.trim(),
  start_date: form.first,
  end_date: form.last || undefined,
  description: form.text || undefined,
  'fasti:documents': form.files.length > 0 ? form.files : undefined,
  'fasti:replaces': form.replaces.trim() || undefined,
  'fasti:offices': officesOf(form),
  'fasti:meeting': form.meeting ? storedMeeting(form.meeting, form.first) : undefined,
  'fasti:deadlines': form.deadlines.length > 0 ? daysByName(form) : undefined,
  'fasti:implement_by': form.due || undefined,
});

/** The payload fields that the form changes. */
export function changedFields(form: Form, before: Form): JsonObject {
  const [old, now] = [payloadOf('', before), payloadOf('', form)];
  const fields = difference(old, now);
  // The meeting is sent whole, with a null for each member that it loses.
  // A stored rule without a weekday would follow a new first day, so it is replaced then too.
  if (form.meeting && (fields['fasti:meeting'] || fields.start_date)) fields['fasti:meeting'] = { ...(fields['fasti:meeting'] as JsonObject), ...(now['fasti:meeting'] as JsonObject) };
  // Null would also remove a deadline that another user has just added.
  if (fields['fasti:deadlines'] === null) fields['fasti:deadlines'] = difference(daysByName(before), {});
  return fields;
}

/** The payload fields that have one value for all days. */
export const isUndated = (field: string): boolean => ['start_date', 'end_date', 'fasti:deadlines', 'fasti:replaces'].includes(field);

/** The edited fields that an amendment can set. */
export const datedChanges = (form: Form, before: Form): string[] => Object.keys(changedFields({ ...form, first: before.first }, before)).filter((field) => !isUndated(field));

export function changes(form: Form, before: Form): JsonObject {
  const deadlines = difference(daysByName(before), daysByName(form));
  const links = difference(before.documents, form.documents);
  const payload = difference(customPayloadOf(before.custom), customPayloadOf(form.custom));
  const policy = {
    ...(Object.keys(payload).length > 0 && { payload }),
    // The node derives the event's start, duration and recurrence end from the days.
    ...((form.first !== before.first || form.last !== before.last) && { start: form.first, end: form.last || null }),
    ...(!isSame(officesOf(form), officesOf(before)) && { offices: officesOf(form) ?? null }),
    ...((!isSame(form.meeting, before.meeting) || (form.first !== before.first && form.meeting)) && { meetings: form.meeting && [storedMeeting(form.meeting, form.first)] }),
    ...(Object.keys(deadlines).length > 0 && { deadlines }),
    ...(form.due !== before.due && { implementBy: form.due || null }),
  };
  return {
    ...(form.title !== before.title && { title: form.title.trim() }),
    ...(form.text !== before.text && { description: form.text }),
    ...(Object.keys(links).length > 0 && { links }),
    ...(Object.keys(policy).length > 0 && { 'fasti:policy': policy }),
  };
}
