// Asks the node whether rooms are free for an event that is not saved yet, and words its answer on the reader's clock.

import type { Availability, AvailabilityList } from '../lib/answers';
import { ask } from '../lib/api';
import { reading, type Read } from '../lib/read.svelte';
import { t } from '../lib/texts';
import { DAY, atDay, atHour, atWall, localAt, localNow, readersZone, rezoned, wall } from '../lib/time';
import type { CalendarEvent, JsonObject } from '../lib/types';
import { inZone, type Form } from './form';
import { timesOf, type Span } from './moving';
import { rulesOf } from './recurrence';

export interface Question {
  event: JsonObject;
  /** The event's own use of a room is no obstacle. */
  uid?: string | undefined;
  /** The default is all rooms. */
  resource?: string | undefined;
}

export type Truth = { isFree: true; text: string } | { isFree: false; taken: string; text: string; next: string | null };

const ROUTE = '/v1/availability';
/** A date this far ahead needs its year. */
const FAR_DAYS = 300;

/** Call in a component. The answers are by room ID. */
export function readAvailability(question: () => Question | null): Read<Record<string, Availability>> {
  // The path only names the question, so that a different question causes a new request.
  const path = () => question() && `${ROUTE}#${JSON.stringify(question())}`;
  const byRoom = ({ resources }: AvailabilityList) => Object.fromEntries(resources.map((answer) => [answer.resource, answer]));
  const fetch = async (named: string, signal: AbortSignal) => (await ask('POST', ROUTE, JSON.parse(named.slice(ROUTE.length + 1)), {}, signal)).text;
  return reading(path, byRoom, undefined, undefined, fetch);
}

/** One date as an event. An all-day event that is already booked keeps its zone. */
export const eventAt = (span: Span, master?: CalendarEvent, zone = readersZone): JsonObject => ({ ...timesOf(span, zone), 'fasti:zone': master?.['fasti:zone'] });

/** A form's series from this date on. Null for a single event, and for a stored count, which does not start at this date. */
export function seriesFrom(span: Span, form: Form, master?: CalendarEvent): JsonObject | null {
  const keepsRules = form.repeat.frequency === 'other';
  const rules = keepsRules ? master?.recurrenceRules : rulesOf(form.repeat, inZone(form, readersZone, form.zone).startDay);
  if (!rules) return null;
  if (keepsRules && rules.some(({ count }) => count)) return null;

  // Skipped and moved dates need no room at their usual time.
  const absent = Object.entries(master?.recurrenceOverrides ?? {}).filter(([, own]) => own.excluded || own.start);
  const recurrenceOverrides = Object.fromEntries(absent.map(([id]) => [id, { excluded: true }]));
  return { ...eventAt(span, master, form.zone), recurrenceRules: rules, recurrenceOverrides };
}

/** The answer for one date. */
export function truthOf({ booked, taken: [time], next_free }: Availability, span: Span): Truth {
  if (!time) return { isFree: true, text: booked ? t.event.isYours : t.event.isFree };

  const when = (local: string) => (local.slice(0, 10) === span.start.slice(0, 10) ? atHour(local) : `${atDay(local)} ${atHour(local)}`);
  const taken = time.by && time.until ? t.event.takenBy(time.by, when(localAt(time.until))) : t.event.isTaken;
  const free = next_free && localAt(next_free);
  const next = free && wall(free) - wall(span.start) < 2 * DAY ? free : null;
  return { isFree: false, taken, next, text: next ? `${taken} · ${t.event.freeFrom(when(next))}` : taken };
}

/** The days on which a series lacks the room. `zone` is the one in which those days are named. */
export function takenDays({ taken, taken_count }: Availability, zone: string): string {
  const starts = taken.map(({ start }) => rezoned(localAt(start), readersZone, zone));
  const days = starts.map((start) => (wall(start) - wall(localNow()) > FAR_DAYS * DAY ? atWall(start, true) : atDay(start))).join('; ');
  return taken_count > taken.length ? `${days} (${t.calendar.more(taken_count - taken.length)})` : days;
}
