// Moves a policy's meetings. The node turns an edit of their series into a change to the policy's terms.

import { ask, get, segment } from '../lib/api';
import { notices } from '../lib/notices.svelte';
import { isSame } from '../lib/patch';
import { writeChecked } from '../lib/surprises';
import { t } from '../lib/texts';
import type { CalendarEvent, JsonObject, Occurrence, Policy } from '../lib/types';
import { parentOf } from './effective';
import { moveTo, type Scope, type Span } from './moving';
import { SeriesChanged, TIMES, look, newUid } from './writes';

export function tellMeeting({ master }: Occurrence, isPending: boolean | undefined, done: string) {
  notices.show({ text: isPending ? t.event.pending(master.title ?? '') : done, isFinal: true });
}

export async function moveMeeting(occurrence: Occurrence, span: Span, scope: Scope) {
  const { uid, master, recurrence_id } = occurrence;
  const [path, done] = [`/v1/events/${segment(uid)}`, t.event.moved(master.title ?? '')];
  const splits = scope === 'following' && recurrence_id !== master.start;
  // The node carries moved and skipped meetings over to a new time.
  const series: CalendarEvent = { ...master, start: splits ? recurrence_id! : master.start!, recurrenceOverrides: {} };
  const patch = moveTo(series, occurrence, span, scope);
  // The terms set the last meeting's day.
  if (patch.recurrenceRules) patch.recurrenceRules = (patch.recurrenceRules as JsonObject[]).map((rule, index) => ({ ...rule, until: master.recurrenceRules![index]!.until }));
  const current = await look(uid);
  if ([...TIMES, 'duration'].some((name) => !isSame(master[name], current.event[name]))) throw new SeriesChanged();
  const condition = { 'if-match': `"${current.etag}"` };
  if (!splits) return tellMeeting(occurrence, (await writeChecked<{ pending?: boolean }>('PATCH', path, patch, condition)).body.pending, done);
  await ask('POST', `${path}/split`, { recurrence_id, uid: newUid(), patch }, condition);
  tellMeeting(occurrence, (await get<Policy>(`/v1/policies/${segment(parentOf(master)!)}`)).changed, done);
}
