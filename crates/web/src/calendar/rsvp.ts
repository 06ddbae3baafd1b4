// Responds to an invitation.

import { ask, segment } from '../lib/api';
import { undoably } from '../lib/notices.svelte';
import { isSame } from '../lib/patch';
import { t } from '../lib/texts';
import type { Occurrence } from '../lib/types';
import { ownResponse, type Response } from './attendees';
import { hasVersions } from './effective';
import { TIMES, look, lookEffective } from './writes';

/** Refuses if the meeting was rescheduled since the user saw it. Other attendees' responses do not matter. */
async function send(seen: Occurrence, response: Response, recurrence_id: string | undefined) {
  const { event, etag } = await (hasVersions(seen) ? lookEffective(seen.uid) : look(seen.uid));
  const ownStart = (series: Occurrence['master']) => series.recurrenceOverrides?.[recurrence_id ?? '']?.start;
  if ([...TIMES, 'duration'].some((name) => !isSame(event[name], seen.master[name])) || ownStart(event) !== ownStart(seen.master)) throw new Error(t.policies.stale);
  await ask('POST', `/v1/events/${segment(seen.uid)}/rsvp`, { response, recurrence_id }, hasVersions(seen) ? {} : { 'if-match': `"${etag}"` });
}

export function respond(occurrence: Occurrence, response: Response, isOneOnly = false): Promise<boolean> {
  // A user who is invited to only this occurrence cannot answer for the series.
  const id = isOneOnly || ownResponse(occurrence.master) === undefined ? (occurrence.recurrence_id ?? undefined) : undefined;
  const before = ownResponse(id ? occurrence.event : occurrence.master) ?? 'needs-action';
  const done = t.meeting.responded(occurrence.event.title ?? '', t.meeting.responses[response]);
  return undoably(() => send(occurrence, response, id), done, () => send(occurrence, before, id));
}
