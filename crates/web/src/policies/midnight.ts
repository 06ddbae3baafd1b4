// A policy's days begin at midnight in the network's time zone. Where that is not the reader's midnight, a date alone can mislead.

import { directory } from '../lib/directory.svelte';
import { atHourInZone, atWall, atZoned, atZonedMoment, dayAfter, isDay, localAt, localNow, momentIn, readersZone, rezoned } from '../lib/time';

/** The network's day at the reader's local date-time. Undefined until the network's zone is known. */
export const networkDay = (local: string): string | undefined => directory.dayZone && rezoned(local, readersZone, directory.dayZone).slice(0, 10);

/** A day's first moment, if the day has begun in only one of the two zones. */
export function midnightOf(day: string): string | undefined {
  if (!directory.dayZone || !isDay(day)) return undefined;

  const midnight = new Date(momentIn(directory.dayZone, day));
  const hasBegun = midnight <= new Date();
  const seemsBegun = day <= localNow();
  return hasBegun === seemsBegun ? undefined : atZoned(midnight.toISOString());
}

/** A due date, with the time if it ends early for the reader. With the network in Tokyo, New York's January 5 ends at 10 AM. */
export function atDue(day: string): string {
  const end = earlyEndOf(day);
  return end === undefined ? atWall(day, true) : atZonedMoment(end);
}

/** Like `atDue`, for a place that already shows the date. Undefined if the date is enough. */
export function dueTime(day: string): string | undefined {
  const end = earlyEndOf(day);
  if (end === undefined) return undefined;

  // Across the date line, it can end on the day before.
  return localAt(end).startsWith(day) ? atHourInZone(end) : atZonedMoment(end);
}

export const withMoment = (text: string, moment: string | undefined): string => (moment ? `${text} (${moment})` : text);

/** The moment at which the network's day ends, if the reader's day of that date is not over by then. */
function earlyEndOf(day: string): number | undefined {
  if (!directory.dayZone || !isDay(day)) return undefined;

  const end = momentIn(directory.dayZone, dayAfter(day));
  return end < momentIn(readersZone, dayAfter(day)) ? end : undefined;
}
