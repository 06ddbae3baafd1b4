// Where dragging, resizing and the form's times end: as changes of the event itself.

import { duration, momentIn, readersZone, rezoned, wall } from '../lib/time';
import type { CalendarEvent, JsonObject } from '../lib/types';

/** A time as the reader sees it: local in the reader's zone; of whole days the end is the day after the last. */
export interface Span {
  start: string;
  end: string;
  isWholeDays: boolean;
}

export type Scope = 'one' | 'following' | 'all';

export const isWholeDays = (event: CalendarEvent): boolean => event.showWithoutTime === true;

/** The event's own zone: times without one are the same everywhere, and so are whole days. */
export const zoneOf = (event: CalendarEvent): string | null =>
  isWholeDays(event) ? null : (event.timeZone ?? null);

/** The times of a new event. */
export function timesOf(span: Span, zone: string | null = readersZone): JsonObject {
  if (span.isWholeDays) {
    const start = `${span.start.slice(0, 10)}T00:00:00`;
    const end = `${span.end.slice(0, 10)}T00:00:00`;
    return { start, duration: duration(wall(end) - wall(start), true), showWithoutTime: true };
  }
  const start = zone === null ? span.start : rezoned(span.start, readersZone, zone);
  return { start, duration: duration(length(span, zone)), timeZone: zone };
}

/** How long it takes: as clocks run, not as they show, where they are set in between. */
const length = (span: Span, zone: string | null) =>
  zone === null
    ? wall(span.end) - wall(span.start)
    : momentIn(readersZone, span.end) - momentIn(readersZone, span.start);

/** The members of an occurrence that differ between two of its times. The node moves the rest of its series. */
export function timesPatch(master: CalendarEvent, before: Span, after: Span, newZone?: string): JsonObject {
  const zone = newZone ?? zoneOf(master);
  const old = timesOf(before, zoneOf(master));
  const wanted = timesOf(after, zone);
  const { start } = wanted;
  if (before.isWholeDays !== after.isWholeDays) {
    return { start, duration: wanted.duration, showWithoutTime: after.isWholeDays || null, timeZone: after.isWholeDays ? null : zone };
  }
  return {
    ...(start !== old.start && { start }),
    ...(wanted.duration !== old.duration && { duration: wanted.duration }),
    ...(newZone !== undefined && { start, timeZone: newZone }),
  };
}
