// Parts of a series that go their own way: one occurrence, or one and all that follow.

import { Problem, ask, explain, isPassing, segment } from '../lib/api';
import type { Undo } from '../lib/notices.svelte';
import { contested, isSame, replacing } from '../lib/patch';
import { leavingRoom, remindOf, type Warned } from '../lib/surprises';
import { t } from '../lib/texts';
import { unwall, wall } from '../lib/time';
import type { CalendarEvent, JsonObject, Occurrence } from '../lib/types';
import { occurrenceIn } from './recurrence';
import { sameNow } from './where';
import { Contested, TIMES, WRITTEN, book, bookAgain, change, create, look, remove, roomsOf, seenOf, type Seen } from './writes';

/** Members that are the old series' own. */
const OWN = ['uid', 'created', 'updated', 'fasti:icalendar', 'recurrenceOverrides'];

/** A date that no rule gives says nothing else, or has the node's mark. */
function isAdded(master: CalendarEvent, id: string): boolean {
  const own = master.recurrenceOverrides?.[id];
  return own !== undefined && ('fasti:added' in own || Object.keys(own).length === 0);
}

const overridesFrom = ({ master, recurrence_id }: Occurrence) => Object.entries(master.recurrenceOverrides ?? {}).filter(([id]) => id >= recurrence_id!);

/** If the old series can't let go of its part, the new event would be a double. */
const orRemove = (uid: string) => async (error: unknown) => {
  if (isPassing(error)) throw error;
  await remove(uid);
  throw new Error(explain(error));
};

export const leaveOut = (it: Occurrence): JsonObject => ({ recurrenceOverrides: { [it.recurrence_id!]: { excluded: true } } });

/** The patch that ends a series before this one. */
export function endBefore(it: Occurrence): JsonObject {
  if (it.master.recurrenceRules?.length !== 1 || isAdded(it.master, it.recurrence_id!)) throw new Error(t.event.wrong.following);
  const until = unwall(wall(it.recurrence_id!) - 1000);
  const later = overridesFrom(it).map(([id]) => [id, null]);
  return {
    recurrenceRules: (it.master.recurrenceRules ?? []).map(({ count: _, ...rule }) => ({ ...rule, until })),
    ...(later.length > 0 && { recurrenceOverrides: Object.fromEntries(later) }),
  };
}

const orMissing = (error: unknown) => (error instanceof Problem && error.status === 404 ? null : Promise.reject(error));

/**
 * Changes this occurrence and all that follow in one request, which moves them to a new series with this UID.
 * If an earlier attempt succeeded but its response was lost, `isSaved` is false: the caller then saves what was typed since.
 */
export async function split(seen: Occurrence, uid: string, patchOf: (first: Occurrence) => JsonObject, over?: Seen) {
  const existing = await look(uid).catch(orMissing);
  if (existing) {
    const first = { ...seen, uid, master: beforePatch(seen, existing.event) };
    return { first, isSaved: false, undo: rejoin(seen, await look(seen.uid), first) };
  }
  for (;;) {
    const current = await sameNow(seen);
    const send = async (options: JsonObject) => {
      const request = { recurrence_id: current.recurrence_id, uid, ...options };
      const path = `/v1/events/${segment(current.uid)}/split`;
      return (await ask<{ preceding: Seen; following: Seen } & Warned>('POST', path, request, { 'if-match': `"${current.etag}"` })).body;
    };
    try {
      const theirs = contested(over?.event ?? seen.master, current.master, patchOf(seen));
      if (theirs.length > 0) throw new Contested(theirs, seenOf(current));
      // Moving the occurrences rewrites the new series' rules, so the patch needs the node's count.
      const unpatched = { ...current, uid, master: (await send({ dry_run: true })).following.event };
      const { preceding, following, ...warned } = await send({ patch: patchOf(unpatched) });
      remindOf(warned);
      const first = occurrenceIn(following, unpatched);
      return { first, isSaved: true, undo: rejoin(current, preceding, first) };
    } catch (error) {
      if (!(error instanceof Problem && error.isStale)) throw error;
    }
  }
}

/** The new series as it was before the patch. */
function beforePatch(seen: Occurrence, created: CalendarEvent): CalendarEvent {
  const later = overridesFrom(seen);
  const recurrenceRules = seen.master.recurrenceRules?.map((rule, index) => ({ ...rule, count: created.recurrenceRules?.[index]?.count }));
  const recurrenceOverrides = later.length > 0 ? Object.fromEntries(later) : undefined;
  return { ...seen.master, start: seen.recurrence_id!, recurrenceRules, recurrenceOverrides } as CalendarEvent;
}

/** Undoes a split, unless the new series or the old one's schedule has changed since. */
const rejoin = (original: Occurrence, preceding: Seen, first: Occurrence): Undo => async () => {
  const [old, following, rooms] = await Promise.all([look(original.uid), look(first.uid), roomsOf(first.uid)]);
  const isAsLeft = TIMES.every((name) => isSame(old.event[name], preceding.event[name])) && WRITTEN.every((name) => isSame(following.event[name], first.master[name]));
  if (!isAsLeft) return false;
  const later = overridesFrom(original);
  const restored = ['recurrenceRules', 'excludedRecurrenceRules', 'relatedTo'].map((name) => [name, replacing(old.event[name], original.master[name])]);
  // The new series has the room until it is removed.
  await leavingRoom(() => change(original.uid, old, { ...Object.fromEntries(restored), ...(later.length > 0 && { recurrenceOverrides: Object.fromEntries(later) }) }));
  await remove(first.uid);
  for (const room of rooms) await book(room, original.uid);
  return true;
};

/** Makes one of a series an event of its own, with this uid and in this room: a series has one room for all of it. */
export async function detach(seen: Occurrence, uid: string, room: string) {
  const isOut = (await look(seen.uid)).event.recurrenceOverrides?.[seen.recurrence_id!]?.excluded === true;
  const it = isOut ? seen : await sameNow(seen);
  const event = Object.fromEntries(Object.entries(it.event).filter(([name]) => !OWN.includes(name) && !/recurrence|^fasti:added$/i.test(name)));
  const made = await create(uid, event, room);
  const left = await change(it.uid, seenOf(it), leaveOut(it)).catch(orRemove(uid));
  const undo = async () => (await made.isUntouched()) && (await left.undo()) && (await made.undo()) && bookAgain(it.uid);
  return { occurrence: { ...it, uid, recurrence_id: null, master: event, event }, bookings: made.bookings, undo };
}
