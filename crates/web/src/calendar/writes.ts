// Reads and creates single events. `scoped.ts` changes and deletes them.

import { Problem, ask, explain, get, segment, withQuery } from '../lib/api';
import type { Undo } from '../lib/notices.svelte';
import { isSame } from '../lib/patch';
import { readable } from '../lib/surprises';
import { t } from '../lib/texts';
import type { Booking, CalendarEvent, JsonObject, Occurrence } from '../lib/types';
import { contentOf } from './effective';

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
const WRITTEN = [...TIMES, 'title', 'duration', 'description', 'locations', 'participants', 'recurrenceOverrides'];

export interface Seen {
  etag: string;
  event: CalendarEvent;
}

export const seenOf = ({ etag, master }: Occurrence): Seen => ({ etag, event: master });

const path = (uid: string) => `/v1/events/${segment(uid)}`;

export async function look(uid: string): Promise<Seen> {
  const { body, etag } = await ask<CalendarEvent>('GET', path(uid));
  return { event: body, etag };
}

/** The version that calendars show, without labels and notes. */
export async function lookEffective(uid: string): Promise<Seen> {
  const { body, etag } = await ask<CalendarEvent>('GET', withQuery(path(uid), { version: 'effective' }));
  return { event: contentOf({ event: body }), etag };
}

/** Why the node refused a write, without the name of the API's field. This page's writes have one cause for each field. */
export function explainRefusal(error: unknown): string {
  if (!(error instanceof Problem) || error.path === '') return explain(error);
  return t.refusals[error.path] ?? readable([error.message.replace(`"${error.path}": `, '')])[0]!;
}

export const bookingsOf = async (uid: string) => (await get<{ bookings: Booking[] }>(withQuery('/v1/bookings', { uid }))).bookings;

/** Whether an event waits for this room on any date. */
export const lacksRoom = async (uid: string, room: string): Promise<boolean> =>
  room !== '' && (await bookingsOf(uid)).some(({ resource, state }) => resource === room && state === 'displaced');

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
    const { body } = await ask<{ bookings: Booking[] }>('POST', '/v1/bookings', { resource: room, uid, event }, { 'idempotency-key': uid });
    ({ bookings } = body);
  }

  const undo: Undo = async () => {
    const now = await look(uid);
    if (!WRITTEN.every((name) => isSame(now.event[name], event[name]))) return false;
    try {
      await ask('DELETE', path(uid), undefined, { 'if-match': `"${now.etag}"` });
      return true;
    } catch (error) {
      if (error instanceof Problem && error.isStale) return false;
      throw error;
    }
  };
  return { bookings, undo };
}
