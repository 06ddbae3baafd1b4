// Parts of a series that go their own way: one occurrence, or one and all that follow.

import { Problem, explain, get, isPassing, withQuery } from '../lib/api';
import { notices, type Undo } from '../lib/notices.svelte';
import { t } from '../lib/texts';
import { unwall, wall } from '../lib/time';
import type { Agenda, CalendarEvent, JsonObject, Occurrence } from '../lib/types';
import { sameNow } from './where';
import { book, bookAgain, change, create, look, release, remove, roomsOf, seenOf } from './writes';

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

/** The series that begins with this one. */
async function beginWith(it: Occurrence): Promise<CalendarEvent> {
  const rules = it.master.recurrenceRules ?? [];
  const passed = rules.some((rule) => rule.count !== undefined) ? await countBefore(it) : 0;
  const later = overridesFrom(it);
  return {
    ...Object.fromEntries(Object.entries(it.master).filter(([name]) => !OWN.includes(name))),
    start: it.recurrence_id!,
    recurrenceRules: rules.map((rule) => (rule.count === undefined ? rule : { ...rule, count: Number(rule.count) - passed })),
    ...(later.length > 0 && { recurrenceOverrides: Object.fromEntries(later) }),
  };
}

/**
 * Makes two series of one, of which the second has this uid and begins with this occurrence. Gives that as its reader saw it, so
 * that what others changed meanwhile is noticed. Where the line breaks in between nothing is missing, and the same call does the rest.
 */
export async function split(seen: Occurrence, uid: string): Promise<{ first: Occurrence; undo: Undo }> {
  const begun = await look(uid).catch((error: unknown) => (error instanceof Problem && error.status === 404 ? null : Promise.reject(error)));
  const it = begun ? seen : await sameNow(seen);
  const end = endBefore(it);
  const [master, rooms] = await Promise.all([begun?.event ?? beginWith(it), roomsOf(it.uid)]);
  const made = await create(uid, master, '');
  const ended = await change(it.uid, seenOf(it), end).catch(orRemove(uid));
  const otherwise = (then: (error: unknown) => unknown) => (error: unknown) => (isPassing(error) ? Promise.reject(error) : then(error));
  for (const room of rooms) {
    // The old series lets go first, or it would be in the new one's way. With nothing left to come it can't be booked.
    await book(room, it.uid).catch(otherwise(() => release(it.uid, room))).then(() => book(room, uid)).catch(otherwise(notices.fail));
  }
  const undo = async () => {
    if (!(await made.isUntouched()) || !(await ended.undo())) return false;
    await remove(uid);
    for (const room of rooms) await book(room, it.uid);
    return true;
  };
  const { start, recurrenceRules, recurrenceOverrides } = master;
  const asSeen = { ...seen.master, start, recurrenceRules, recurrenceOverrides } as CalendarEvent;
  // Its tag is the old series': the next change looks at the new one first.
  return { first: { ...it, uid, master: asSeen }, undo };
}

/** How many of a series there are before one of it: by its rules, wherever they were moved, and whether they take place. */
async function countBefore({ uid, master, recurrence_id }: Occurrence): Promise<number> {
  const query = { expand: 'true', from: master.start, to: recurrence_id!, zone: master.timeZone ?? 'UTC', limit: 10_000 };
  const { occurrences } = await get<Agenda>(withQuery('/v1/events', query));
  const there = occurrences.filter((it) => it.uid === uid).map((it) => it.recurrence_id!);
  return [...new Set([...there, ...Object.keys(master.recurrenceOverrides ?? {})])].filter((it) => it < recurrence_id! && !isAdded(master, it)).length;
}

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
