// Changing events. Each change says only what it changes, goes over what others changed meanwhile as long as that is
// something else, and can be taken back as long as nobody has written the same since.

import { Problem, announceWrite, ask, get, post, segment, withQuery, type Answer } from '../lib/api';
import { notices, type Undo } from '../lib/notices.svelte';
import { agrees, contested, difference, inverse, isSame, patched } from '../lib/patch';
import { dayZone } from '../lib/rooms';
import { affectsPolicy, writeAndWarn, writePolicy } from '../lib/surprises';
import { t } from '../lib/texts';
import { localAt, momentIn } from '../lib/time';
import type { Booking, CalendarEvent, JsonObject, Occurrence } from '../lib/types';
import { contentOf, hasVersions } from './effective';

/** Somebody else changed the very same thing. */
export class Contested extends Error {
  constructor(
    readonly theirs: unknown[],
    /** Whoever has seen this and wants their own all the same begins from here. */
    readonly now: Seen,
  ) {
    super(t.policies.stale);
  }
}

/** Somebody else changed when a series takes place: what named one of it may name none now, and would add one. */
export class SeriesChanged extends Error {
  constructor() {
    super(t.event.wrong.gone);
  }
}

export const TIMES = ['start', 'timeZone', 'recurrenceRules'];
/** What people work on. */
export const WRITTEN = [...TIMES, 'title', 'duration', 'description', 'locations', 'participants', 'recurrenceOverrides'];

export interface Seen {
  etag: string;
  event: CalendarEvent;
}

export const seenOf = ({ etag, master }: Occurrence): Seen => ({ etag, event: master });

const path = (uid: string) => `/v1/events/${segment(uid)}`;

/** Every patch of an event goes through here, so that its warnings are shown. */
export const patchEvent = (uid: string, patch: JsonObject, etag?: string, reason?: string) =>
  (affectsPolicy(uid) ? writePolicy : writeAndWarn)<{ pending?: boolean }>('PATCH', withQuery(path(uid), { reason }), patch, etag === undefined ? {} : { 'if-match': `"${etag}"` });

export async function look(uid: string): Promise<Seen> {
  const { body, etag } = await ask<CalendarEvent>('GET', path(uid));
  return { event: body, etag };
}

/** The version that calendars show, without labels and notes. */
export async function lookEffective(uid: string): Promise<Seen> {
  const { body, etag } = await ask<CalendarEvent>('GET', withQuery(path(uid), { version: 'effective' }));
  return { event: contentOf({ event: body }), etag };
}

/** Changes an event that looked so when its reader decided on it. Gives how it looks then, and what takes it back. */
export async function change(uid: string, seen: Seen, patch: JsonObject, reason?: string) {
  let now = seen;
  let written: Answer<{ pending?: boolean }>;
  for (;;) {
    const theirs = contested(seen.event, now.event, patch);
    if (theirs.length > 0) throw new Contested(theirs, now);
    const isChanged = (name: string) => !(name in patch) && !isSame(seen.event[name], now.event[name]);
    if ('recurrenceOverrides' in patch && TIMES.some(isChanged)) throw new SeriesChanged();
    try {
      written = await patchEvent(uid, patch, now.etag, reason);
      break;
    } catch (error) {
      if (!(error instanceof Problem) || !error.isStale) throw error;
      now = await look(uid);
    }
  }
  // It is there already if an answer was lost.
  const before = agrees(now.event, patch) ? seen.event : now.event;
  const after: Seen = { etag: written.etag, event: patched(now.event, patch) as CalendarEvent };
  return { seen: after, isPending: written.body.pending === true, undo: () => takeBack(uid, patch, before) };
}

/** Changes an event from the calendar. The patch applies to the effective version, but undo restores the working copy. */
export async function changeShown(occurrence: Occurrence, patch: JsonObject, over?: Seen): ReturnType<typeof change> {
  const { uid } = occurrence;
  if (!hasVersions(occurrence)) return change(uid, over ?? seenOf(occurrence), patch);
  const before = await look(uid);
  const done = await change(uid, over ?? seenOf(occurrence), patch);
  const [after, seen] = await Promise.all([look(uid), lookEffective(uid)]);
  announceWrite();
  // The node can write more than the patch, such as a policy's days. If nothing changed, an earlier response was lost.
  const written = difference(before.event, after.event, ['updated']);
  const isExact = after.etag === done.seen.etag && after.etag !== before.etag;
  return { ...done, seen, undo: isExact ? () => takeBack(uid, written, before.event) : done.undo };
}

async function takeBack(uid: string, patch: JsonObject, before: JsonObject): Promise<boolean> {
  for (;;) {
    const now = await look(uid);
    if (!agrees(now.event, patch)) return false;
    try {
      await patchEvent(uid, inverse(before, patch, now.event), now.etag);
      return true;
    } catch (error) {
      if (!(error instanceof Problem) || !error.isStale) throw error;
    }
  }
}

/** Books a room at the times of an event, and gives up what it had booked at others. */
export async function book(resource: string, uid: string): Promise<Booking[]> {
  return (await post<{ bookings: Booking[] }>('/v1/bookings', { resource, uid })).bookings;
}

export const release = (uid: string, resource: string) => ask('DELETE', withQuery(`/v1/bookings/${segment(uid)}`, { resource }));

const bookingsOf = async (uid: string) => (await get<{ bookings: Booking[] }>(withQuery('/v1/bookings', { uid }))).bookings;

/** The rooms that an event has or waits for, as far as this office has a say in that. */
export const roomsOf = async (uid: string) =>
  [...new Set((await bookingsOf(uid)).filter((it) => it.state !== 'cancelled' && it.may?.includes('cancel')).map((it) => it.resource))];

/** Dates that come back into a series don't get their room back by themselves. */
export async function bookAgain(uid: string): Promise<true> {
  for (const room of await roomsOf(uid)) await book(room, uid).catch(notices.fail);
  return true;
}

/** Gives an event another room: first the new one, so that nobody ends without any. */
export async function changeRoom(uid: string, before: string, after: string): Promise<{ bookings: Booking[]; undo: Undo }> {
  // A release that the node may refuse comes first, or the event would be left with both rooms.
  const isDoubtful = before !== '' && after !== '' && !(await roomsOf(uid)).includes(before);
  if (isDoubtful) await release(uid, before);
  const bookings = after === '' ? [] : (await book(after, uid)).filter((it) => it.resource === after);
  if (before !== '' && !isDoubtful) await release(uid, before);
  const undo = async () => {
    if (after !== '' && !(await roomsOf(uid)).includes(after)) return false;
    await changeRoom(uid, after, before);
    return true;
  };
  return { bookings, undo };
}

export const newUid = () => Array.from(crypto.getRandomValues(new Uint8Array(16)), (it) => it.toString(16).padStart(2, '0')).join('');

/** Adds an event; the same call once more adds no second one. Gives what it has booked, and what takes it back. */
export async function create(uid: string, event: JsonObject, room: string) {
  let bookings: Booking[] = [];
  if (room === '') {
    await ask('PUT', path(uid), event, { 'if-none-match': '*' }).catch((error: unknown) => {
      if (!(error instanceof Problem && error.isStale)) throw error;
    });
  } else {
    // One request, so that a refused booking leaves no event behind.
    ({ bookings } = await post<{ bookings: Booking[] }>('/v1/bookings', { resource: room, uid, event }));
  }
  const isUntouched = () => look(uid).then((now) => WRITTEN.every((name) => isSame(now.event[name], event[name])));
  return { bookings, isUntouched, undo: async () => (await isUntouched()) && Boolean(await remove(uid)) };
}

/** Cancels an event, and gives up its rooms. What takes that back books them anew. */
export async function remove(uid: string, keepsRooms = false): Promise<{ undo: Undo }> {
  const [before, rooms] = await Promise.all([look(uid), keepsRooms ? [] : roomsOf(uid)]);
  await ask('DELETE', path(uid));
  const undo = async () => {
    if (!(await takeBack(uid, { status: 'cancelled' }, { status: before.event.status ?? 'confirmed' }))) return false;
    for (const room of rooms) await book(room, uid);
    return true;
  };
  return { undo };
}

/** Lets a cancelled event take place after all, in the room that it had at that time if that is free. */
export async function restore(it: Occurrence): ReturnType<typeof change> {
  const confirmed = { status: 'confirmed' };
  const patch = it.master.status === 'cancelled' ? confirmed : { recurrenceOverrides: { [it.recurrence_id!]: confirmed } };
  const done = await changeShown(it, patch);
  const startsAt = it.event.timeZone ? Date.parse(it.starts_at) : momentIn(dayZone(undefined, it.master), localAt(it.starts_at));
  const had = (await bookingsOf(it.uid)).filter(({ start }) => Date.parse(start) === startsAt).at(-1);
  if (had?.state === 'cancelled') await book(had.resource, it.uid);
  return done;
}
