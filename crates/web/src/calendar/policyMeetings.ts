// Moves or skips a policy's meetings, or gives them a room. The node turns a move into a change to the policy's terms.

import { get, segment } from '../lib/api';
import { directory } from '../lib/directory.svelte';
import { notices } from '../lib/notices.svelte';
import { isSame } from '../lib/patch';
import { writePolicy } from '../lib/surprises';
import { t } from '../lib/texts';
import type { CalendarEvent, Occurrence, Policy } from '../lib/types';
import { ifMatch, type Written } from '../policies/requests';
import { parentOf } from './effective';
import { timesOf, zoneOf, type Scope, type Span } from './moving';
import { requestFor, roomChange, sendEdit } from './scoped';
import { SeriesChanged, TIMES, lacksRoom, look } from './writes';

function tellMeeting({ master }: Occurrence, isPending: boolean | undefined, done: string) {
  notices.tell(isPending ? t.event.pending(master.title ?? '') : done);
}

/** The occurrence with its series' current ETag. A change to the policy's text alters that, and must not block a move. */
async function current(occurrence: Occurrence): Promise<Occurrence> {
  const { etag, event } = await look(occurrence.uid);
  if ([...TIMES, 'duration'].some((name) => !isSame(occurrence.master[name], event[name]))) throw new SeriesChanged();
  return { ...occurrence, etag, master: event };
}

/** Like `current`, but also refuses a date that a colleague has moved or skipped. */
async function currentDate(occurrence: Occurrence): Promise<Occurrence> {
  const exceptionIn = ({ recurrenceOverrides }: CalendarEvent) => {
    const { start, excluded } = recurrenceOverrides?.[occurrence.recurrence_id ?? ''] ?? {};
    return [start, excluded];
  };

  const now = await current(occurrence);
  if (!isSame(exceptionIn(occurrence.master), exceptionIn(now.master))) throw new Error(t.policies.stale);
  return now;
}

export async function moveMeeting(occurrence: Occurrence, span: Span, scope: Scope, reason?: string) {
  const { start, duration } = timesOf(span, zoneOf(occurrence.master));
  const act = { patch: { start, duration }, ...(reason && { reason }) };
  const { pending } = await sendEdit(requestFor(await currentDate(occurrence), scope, act));
  tellMeeting(occurrence, pending, t.event.moved(occurrence.master.title ?? ''));
}

/** Only the policy's terms can skip a date. `done` is the notice for a skip that needs no approval. */
export async function skipMeeting(occurrence: Occurrence, reason: string | undefined, done: string) {
  const path = `/v1/policies/${segment(parentOf(occurrence.master)!)}`;
  // The revision is read first, so that it covers any change after the check.
  const policy = await get<Policy>(path);
  await currentDate(occurrence);

  const regularDay = (occurrence.recurrence_id ?? occurrence.master.start!).slice(0, 10);
  const terms = { 'fasti:meeting': { except: { add: [regularDay] } } };
  const { body } = await writePolicy<Written>('POST', `${path}/save`, { terms, reason }, ifMatch(policy), ['other_terms']);
  tellMeeting(occurrence, body.pending, done);
}

/** Gives the meetings another room at this office. An empty ID stands for none. */
export async function changeMeetingRoom(occurrence: Occurrence, before: string, after: string) {
  const exchange = async (from: string, to: string) => sendEdit(requestFor(await current(occurrence), null, roomChange(from, to)));
  await exchange(before, after);

  const isLost = await lacksRoom(occurrence.uid, after);
  const text = isLost ? t.event.bookingLost(directory.roomName(after)) : t.event.saved(occurrence.master.title ?? '');
  notices.tell(text, () => exchange(after, before).then(() => true));
}
