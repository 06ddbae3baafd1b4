// Responds to an invitation.

import { ask, segment } from '../lib/api';
import { undoably } from '../lib/notices.svelte';
import { isSame } from '../lib/patch';
import { t } from '../lib/texts';
import type { CalendarEvent, Occurrence } from '../lib/types';
import { ownResponse, type Response } from './attendees';
import { hasVersions } from './effective';
import { isStale } from './scoped';
import { TIMES, look, lookEffective } from './writes';

/** The times that a response answers. One for the series also answers those of its moved occurrences. */
function answeredTimes(event: CalendarEvent, id: string | undefined): unknown[] {
  const timesOf = (object: Record<string, unknown>) => [...TIMES, 'duration'].map((name) => object[name] ?? null);
  const overrides = Object.entries(event.recurrenceOverrides ?? {}).filter(([other]) => id === undefined || other === id);
  const moved = overrides.map(([other, patch]) => [other, timesOf(patch)] as const).filter(([, times]) => times.some(Boolean));
  return [timesOf(event), Object.fromEntries(moved)];
}

/** Refuses if the meeting was rescheduled since the user saw it. Other changes, such as other attendees' responses, do not matter. */
async function send(seen: Occurrence, response: Response, recurrence_id: string | undefined) {
  for (let { etag } = seen; ; ) {
    try {
      return await ask('POST', `/v1/events/${segment(seen.uid)}/rsvp`, { response, recurrence_id }, { 'if-match': `"${etag}"` });
    } catch (error) {
      if (!isStale(error)) throw error;
    }

    const now = await (hasVersions(seen) ? lookEffective(seen.uid) : look(seen.uid));
    const isRescheduled = !isSame(answeredTimes(now.event, recurrence_id), answeredTimes(seen.master, recurrence_id));
    if (isRescheduled || now.etag === etag) throw new Error(t.policies.stale);
    ({ etag } = now);
  }
}

export function respond(occurrence: Occurrence, response: Response, isOneOnly = false): Promise<boolean> {
  // A user who is invited to only this occurrence cannot answer for the series.
  const id = isOneOnly || ownResponse(occurrence.master) === undefined ? (occurrence.recurrence_id ?? undefined) : undefined;
  const before = ownResponse(id ? occurrence.event : occurrence.master) ?? 'needs-action';
  const done = t.meeting.responded(occurrence.event.title ?? '', t.meeting.responses[response]);
  return undoably(() => send(occurrence, response, id), done, () => send(occurrence, before, id));
}
