// Moves a policy's meetings. The node turns an edit of their series into a change to the policy's terms.

import { post, segment } from '../lib/api';
import { notices } from '../lib/notices.svelte';
import { isSame } from '../lib/patch';
import { t } from '../lib/texts';
import type { CalendarEvent, JsonObject, Occurrence } from '../lib/types';
import { moveTo, type Scope, type Span } from './moving';
import { SeriesChanged, TIMES, look, patchEvent, type Seen } from './writes';

export function tellMeeting({ master }: Occurrence, isPending: boolean | undefined, done: string) {
  notices.tell(isPending ? t.event.pending(master.title ?? '') : done);
}

export async function moveMeeting(occurrence: Occurrence, span: Span, scope: Scope, reason?: string) {
  const { uid, master, recurrence_id } = occurrence;
  const current = await look(uid);
  if ([...TIMES, 'duration'].some((name) => !isSame(master[name], current.event[name]))) throw new SeriesChanged();
  const splits = scope === 'following' && recurrence_id !== master.start;
  // The node carries moved and skipped meetings over to a new time.
  const series: CalendarEvent = { ...(splits ? await remainder(occurrence) : master), recurrenceOverrides: {} };
  const { recurrenceRules = series.recurrenceRules, ...times } = moveTo(series, occurrence, span, scope);
  // The terms set the last meeting's day.
  const rules = (recurrenceRules as JsonObject[] | undefined)?.map((rule, index) => ({ ...rule, until: master.recurrenceRules![index]!.until }));
  // The split route reports no warnings, but an override for this and future occurrences makes the same amendment.
  const patch = splits ? { recurrenceOverrides: { [recurrence_id!]: { ...times, 'fasti:range': 'thisAndFuture' } } } : times;
  const { body } = await patchEvent(uid, { ...patch, recurrenceRules: rules }, current.etag, reason);
  tellMeeting(occurrence, body.pending, t.event.moved(master.title ?? ''));
}

/** The series from this occurrence on. Only the node can tell how much of a count is left. */
async function remainder({ uid, master, recurrence_id }: Occurrence): Promise<CalendarEvent> {
  if (!master.recurrenceRules?.some(({ count }) => count)) return { ...master, start: recurrence_id! };
  return (await post<{ following: Seen }>(`/v1/events/${segment(uid)}/split`, { recurrence_id, dry_run: true })).following.event;
}
