// When rooms are free, in the reader's words and clock.

import { dayZone } from '../lib/rooms';
import { login } from '../lib/session.svelte';
import { t } from '../lib/texts';
import { DAY, atDay, atHour, dayAfter, localAt, localNow, momentIn, readersZone, rezoned, unwall, wall } from '../lib/time';
import type { Agenda, Booking, CalendarEvent, Occurrence, Resource } from '../lib/types';
import { isPart, isPolicy } from './effective';
import { occurrencesOf } from './entries';
import { isWholeDays, type Span } from './moving';

const QUARTER = 900_000;

export const rangeOf = (from: string, to: string) => ({
  from: new Date(momentIn(readersZone, from)).toISOString(),
  to: new Date(momentIn(readersZone, to)).toISOString(),
});

/** The days that a span touches, and the next one. A room's whole day can begin up to 26 hours before the reader's. */
export const around = (span: Span) => rangeOf(`${dayAfter(span.start, span.isWholeDays ? -2 : 0)}T00:00:00`, `${dayAfter(span.end, 2)}T00:00:00`);

/** The hours that a span takes on the reader's clock, if its whole days are those of `zone`. */
export const hoursOf = (span: Span, zone: string): Span =>
  span.isWholeDays ? { ...span, start: rezoned(span.start, zone, readersZone), end: rezoned(span.end, zone, readersZone) } : span;

export interface Gap {
  start: string;
  end: string;
}

export const gapsOf = (resource: Pick<Resource, 'free'>): Gap[] =>
  (resource.free ?? []).map((it) => ({ start: localAt(it.start), end: localAt(it.end) }));

/** Something that takes place, in the reader's time. */
export interface Taken {
  title: string;
  start: string;
  end: string;
  booking?: Booking;
  isTentative?: boolean;
}

/** When an office has something: what it made that takes hours, and its people's time. By their starts. */
export const takenBy = (office: string, agenda: Agenda): Taken[] => {
  const takesTime = ({ event, start, end }: Occurrence) =>
    !isWholeDays(event) && event.status !== 'cancelled' && event.freeBusyStatus !== 'free' && end > start;
  // The agenda lists a policy's meetings because they apply to the reader's office, whichever office published them.
  const attendee = (it: Occurrence) => (isPart(it.uid) || isPolicy(it.event) ? login.now?.office : it.office);
  const taken = occurrencesOf(agenda).filter((it) => attendee(it) === office && takesTime(it));
  return taken.map(({ event, start, end }) => ({ title: event.title ?? '', start, end })).sort((a, b) => a.start.localeCompare(b.start));
};

/** The free times of a range. `taken` is sorted by start. */
export function gapsBetween(taken: Gap[], from: string, to: string): Gap[] {
  const gaps: Gap[] = [];
  let start = from;
  for (const period of [...taken, { start: to, end: to }]) {
    if (period.start > start) gaps.push({ start, end: period.start });
    if (period.end > start) start = period.end;
  }
  return gaps;
}

/** When both are free. */
export const both = (some: Gap[], others: Gap[]): Gap[] =>
  some.flatMap((one) =>
    others
      .map((other) => ({ start: one.start > other.start ? one.start : other.start, end: one.end < other.end ? one.end : other.end }))
      .filter((it) => it.start < it.end),
  );

/** The times that a room cannot give. `open` has its free times, and those that the event holds already. */
export function clashesOf(wanted: Gap[], open: Gap[]): Gap[] {
  const sorted = [...open].sort((a, b) => a.start.localeCompare(b.start));
  const taken = wanted.length > 0 ? gapsBetween(sorted, wanted[0]!.start, wanted.at(-1)!.end) : [];
  return wanted.filter(({ start, end }) => taken.some((other) => other.start < end && other.end > start));
}

export type Truth = { isFree: true; text: string } | { isFree: false; taken: string; text: string; next: string | null };

const namesRoom = (event: CalendarEvent | undefined, { name }: Resource): boolean =>
  Object.values(event?.locations ?? {}).some((place) => place.name?.trim().toLowerCase() === name.toLowerCase());

/** What can be said of a room before anybody saves. */
export function truthOf(resource: Resource, bookings: Booking[], wanted: Span, uid: string | undefined, event?: CalendarEvent): Truth {
  const span = hoursOf(wanted, dayZone(resource, event));
  const here = bookings.filter((it) => it.resource === resource.id && localAt(it.start) < span.end && localAt(it.end) > span.start);
  const holds = here.filter((it) => it.state === 'settled' || it.state === 'tentative');
  const who = holds.filter((it) => it.uid !== uid).sort((a, b) => a.end.localeCompare(b.end)).at(-1);
  const isOwn = (it: Booking) => it.uid === uid && (!who || (localAt(it.start) <= span.start && localAt(it.end) >= span.end));
  if (holds.some(isOwn)) return { isFree: true, text: t.event.isYours };
  const gaps = gapsOf(resource);
  if (gaps.some((it) => it.start <= span.start && it.end >= span.end)) return { isFree: true, text: t.event.isFree };
  // The node counts the event's own location among the times that are not free.
  if (!who && namesRoom(event, resource)) return { isFree: true, text: t.event.isYours };
  const length = wall(span.end) - wall(span.start);
  // What is over helps nobody.
  const earliest = Math.max(wall(span.start), Math.ceil(wall(localNow()) / QUARTER) * QUARTER);
  const next = gaps.find((it) => wall(it.end) - Math.max(wall(it.start), earliest) >= length);
  const at = next ? unwall(Math.max(wall(next.start), earliest)) : null;
  const isNear = at !== null && wall(at) - wall(span.start) < 2 * DAY;
  const isSameDay = (local: string) => local.slice(0, 10) === span.start.slice(0, 10);
  const when = (local: string) => (isSameDay(local) ? atHour(local) : `${atDay(local)} ${atHour(local)}`);
  const taken = who ? t.event.takenBy(who.name, when(localAt(who.end))) : t.event.takenAll;
  return { isFree: false, taken, text: isNear ? `${taken} · ${t.event.freeFrom(when(at))}` : taken, next: isNear ? at : null };
}
