// The free times of rooms and offices on one day, on the reader's clock.

import { login } from '../lib/session.svelte';
import { localAt, momentIn, readersZone } from '../lib/time';
import type { Agenda, Booking, Occurrence, Resource } from '../lib/types';
import { isPart, isPolicy } from './effective';
import { occurrencesOf } from './entries';
import { isWholeDays } from './moving';

export const rangeOf = (from: string, to: string) => ({
  from: new Date(momentIn(readersZone, from)).toISOString(),
  to: new Date(momentIn(readersZone, to)).toISOString(),
});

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
