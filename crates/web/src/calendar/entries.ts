// What calendars show: occurrences, with what is known of their rooms. A policy's meetings are entries, and its dates
// become flags. Its span of days is neither: it runs for months, and would push all else away.

import { DEFAULT_CALENDAR, directory } from '../lib/directory.svelte';
import { login } from '../lib/session.svelte';
import { t } from '../lib/texts';
import { DAY, atDay, atHours, dayAfter, unwall, wall } from '../lib/time';
import type { Agenda, Booking, CalendarEvent, Occurrence } from '../lib/types';
import { uniqueBy } from '../lib/unique';
import { ownResponse, type Response } from './attendees';
import { contentOf, isPart, isPolicy, isPolicyMeeting, isSignOff, labelOf, roomLabelOn } from './effective';
import { isWholeDays, type Span } from './moving';
import { isSeries } from './recurrence';

export interface Entry extends Span {
  id: string;
  title: string;
  calendar: string;
  /** Whether it is what somebody wants, and not what the node has said. */
  isExpected: boolean;
  isCancelled: boolean;
  /** What a person should see at once: a room that they don't have, or nothing certain. */
  mark: 'lost' | 'waits' | 'tentative' | null;
  /** The user's response, if they are a guest. */
  response?: Response | undefined;
  occurrence: Occurrence | null;
  bookings: Booking[];
}

/** One that the node has. */
export type SavedEntry = Entry & { occurrence: Occurrence };
export const isSaved = (it: Entry): it is SavedEntry => it.occurrence !== null;

/** What is shown in place of the entries with these ids, until the node says the same. */
export interface Expected {
  replaces: string[];
  entry: Entry | null;
}

/** Applies local changes in order. The result has one entry per ID, because views use the ID as a key. */
export function withExpected(saved: Entry[], changes: Expected[]): Entry[] {
  const entries = new Map(saved.map((entry) => [entry.id, entry]));
  for (const { replaces, entry } of changes) {
    // An entry keeps its position, which decides its column among simultaneous events.
    for (const id of replaces) if (id !== entry?.id) entries.delete(id);
    if (entry) entries.set(entry.id, entry);
  }
  return [...entries.values()];
}

/** What can be done in a day, a week or a month. */
export interface Actions {
  open: (entry: Entry) => void;
  add: (span: Span) => void;
  move: (entry: Entry, span: Span) => Promise<void>;
  showDay: (day: string) => void;
  showList: (day: string) => void;
}

/** A new event is while it is a draft, and again once the node has it. */
export const isDraggable = (it: Entry) =>
  login.mayBook && !it.occurrence?.isLocked && !it.isCancelled && !it.response && (it.occurrence ? it.occurrence.event['@type'] !== 'Task' && (!isPart(it.occurrence.uid) || (isPolicyMeeting(it.occurrence.uid) && login.mayEdit)) : it.id.startsWith('draft '));

export const isRecurring = ({ occurrence }: Entry): boolean => occurrence !== null && occurrence.recurrence_id !== null;
export const isPrivate = ({ occurrence }: Entry): boolean => (occurrence?.event.privacy ?? 'public') !== 'public';

/** Its collisions in words. `whereOf` already names a room whose booking is displaced. */
export const collisionsOf = ({ occurrence, bookings }: Pick<Entry, 'occurrence' | 'bookings'>): string[] =>
  (occurrence?.collisions ?? [])
    .filter(({ kind, name }) => kind !== 'room' || !bookings.some(({ state, resource_name: room }) => state === 'displaced' && room === name))
    .map(({ kind, name }) => (kind === 'room' ? t.event.roomTaken(name) : t.event.overlapsMeeting(name)));

/** The words for an entry's icons and outline. */
export const marksOf = (entry: Entry) => [...collisionsOf(entry), isRecurring(entry) && t.meeting.recurring, isPrivate(entry) && t.meeting.private, entry.response && t.meeting.responses[entry.response]];

/** Its rooms, and whether it has them. Two offices can book one room for a policy's meeting. */
export const whereOf = ({ bookings }: Pick<Entry, 'bookings'>): string =>
  uniqueBy(bookings, 'resource')
    .map(({ state, resource, resource_name }) => {
      const room = directory.roomName(resource) || resource_name;
      return state === 'displaced' ? t.event.roomTaken(room) : state === 'tentative' ? t.event.roomAsked(room) : room;
    })
    .join(', ');

export const shownTitle = (entry: Entry): string => entry.title || t.event.new;

/**
 * An entry's accessible name: all that its position, color and marks say, in words. It starts with the visible text, in reading
 * order, because users of voice control say what they see (WCAG 2.5.3). `before` and `after` are the texts beside the title.
 */
export function told(it: Entry, { before = '', after = '' } = {}): string {
  const unlessShown = (detail: string) => (after.includes(detail) ? '' : detail);
  const hours = it.isWholeDays ? '' : unlessShown(atHours(it.start, it.end));
  const rooms = unlessShown(whereOf(it));
  const state = it.isCancelled ? t.event.isDeleted : it.mark === 'tentative' ? t.event.tentative : '';
  const pending = it.occurrence?.approval?.changed ? t.policies.changed : '';
  return [before, shownTitle(it), after, atDay(it.start), hours, rooms, directory.calendarLabel(it.calendar), state, pending, ...marksOf(it)].filter(Boolean).join(', ');
}

/** Occurrences with their events, as they have them; but for the rules, which are those of the series. */
export function occurrencesOf({ events, occurrences, editable, collisions = [] }: Agenda): Occurrence[] {
  const colliding = new Map<string, typeof collisions>();
  for (const found of collisions) colliding.set(idOf(found), [...(colliding.get(idOf(found)) ?? []), found]);
  const unlocked = editable && new Set(editable);
  const series = new Map(events.map((view) => [view.uid, { ...view, event: contentOf(view) }]));
  return occurrences.map((it) => {
    const { etag, office, approval, labels, event: master } = series.get(it.uid)!;
    const own = it.event ? contentOf({ event: it.event }) : (it.recurrence_id === null ? master : { ...master, start: it.recurrence_id });
    return { ...it, etag, office, approval, labels, master, collisions: colliding.get(idOf(it)), isLocked: unlocked?.has(it.uid) === false, event: { ...own, recurrenceRules: master.recurrenceRules ?? [] } };
  });
}

const isPolicySpan = (event: CalendarEvent): boolean => isPolicy(event) && isWholeDays(event) && !isSeries(event);

type Named = Pick<Occurrence, 'uid' | 'recurrence_id'>;

export const idOf = ({ uid, recurrence_id }: Named) => `${uid} ${recurrence_id ?? ''}`;

/** The end of the address at which it is open. */
export const addressOf = ({ uid, recurrence_id }: Named) => (recurrence_id === null ? [uid] : [uid, recurrence_id]);

export function entriesOf(occurrences: Occurrence[], all: Booking[]): SavedEntry[] {
  const bookings = new Map<string, Booking[]>();
  for (const booking of all) {
    if (booking.state === 'cancelled') continue;
    const key = `${booking.uid} ${booking.occurrence}`;
    const others = bookings.get(key);
    if (others) others.push(booking);
    else bookings.set(key, [booking]);
  }
  return occurrences.filter((it) => !isPolicySpan(it.master) && !isSignOff(it.uid)).map((occurrence) => {
    const { event } = occurrence;
    const id = idOf(occurrence);
    const booked = bookings.get(id) ?? [];
    const has = (state: Booking['state']) => booked.some((it) => it.state === state);
    return {
      id,
      title: roomLabelOn(occurrence, event.start?.slice(0, 10) ?? '', !has('settled') && !has('tentative')) + labelOf(occurrence) + (event.title ?? ''),
      start: occurrence.start,
      end: occurrence.end,
      isWholeDays: isWholeDays(event),
      calendar: event['fasti:calendar'] ?? DEFAULT_CALENDAR,
      isExpected: false,
      isCancelled: event.status === 'cancelled',
      mark: has('displaced') ? 'lost' : has('tentative') ? 'waits' : event.status === 'tentative' ? 'tentative' : null,
      response: ownResponse(event),
      occurrence,
      bookings: booked,
    };
  });
}

/** The first day after it; what takes no time is of its day as well. */
export const dayAfterLast = ({ start, end }: Span): string => {
  const last = end.slice(11) === '00:00:00' && end > start ? end.slice(0, 10) : dayAfter(end);
  return last > start.slice(0, 10) ? last : dayAfter(start);
};

export const wholeDay = (day: string): Span => ({ start: `${day}T00:00:00`, end: `${dayAfter(day)}T00:00:00`, isWholeDays: true });

export const days = (from: string, to: string): string[] => {
  const found: string[] = [];
  for (let at = wall(from); at < wall(to); at += DAY) found.push(unwall(at).slice(0, 10));
  return found;
};
