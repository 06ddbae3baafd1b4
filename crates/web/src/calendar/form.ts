// What the form holds of an event, and what it changes of it.

import { DEFAULT_CALENDAR } from '../lib/directory.svelte';
import { isWebAddress } from '../lib/links';
import { isSame } from '../lib/patch';
import { t } from '../lib/texts';
import { DAY, atDay, atHour, isDay, isKnownZone, isSkipped, readersZone, rezoned, unwall, wall } from '../lib/time';
import type { CalendarEvent, JsonObject, Occurrence } from '../lib/types';
import { invitationPatch, inviteesOf, type Invitee } from './attendees';
import type { Entry } from './entries';
import { meetingLinkOf, meetingLinkPatch, reminderPatch, remindersOf } from './extras';
import { timesOf, timesPatch, type Scope, type Span } from './moving';
import { changedRules, repeatOf, rulesOf, type Repeat } from './recurrence';

export interface Form {
  title: string;
  calendar: string;
  isWholeDays: boolean;
  /** Days and times as the inputs have them; of whole days the last one. */
  startDay: string;
  startTime: string;
  endDay: string;
  endTime: string;
  place: string;
  notes: string;
  isTentative: boolean;
  /** How much of it other offices see: all, when it is, or nothing. */
  privacy: string;
  repeat: Repeat;
  /** Its id; empty for none. */
  room: string;
  /** The event's time zone. The days and times above are in the user's. */
  zone: string;
  attendees: Invitee[];
  /** What is typed in the field for attendees, and is no attendee yet. */
  typedGuest: string;
  link: string;
  /** Minutes before the start. */
  reminder: number | null;
}

const TIMES = ['isWholeDays', 'startDay', 'startTime', 'endDay', 'endTime'] as const;
const OF_SERIES = ['isWholeDays', 'calendar', 'privacy', 'repeat', 'zone', 'attendees', 'typedGuest', 'link', 'reminder'] as const;
/** What is changed as one. */
const FIELDS: (readonly (keyof Form)[])[] = [TIMES, ['title'], ['calendar'], ['place'], ['notes'], ['isTentative'], ['privacy'], ['repeat'], ['room'], ['zone'], ['attendees'], ['typedGuest'], ['link'], ['reminder']];

const part = (form: Form, names: readonly (keyof Form)[]): Partial<Form> => Object.fromEntries(names.map((name) => [name, form[name]]));

/** A form that was begun at `before` takes all from `now` that wasn't changed in it. */
export function rebased(form: Form, before: Form, now: Form): { form: Form; before: Form } {
  const taken = part(now, FIELDS.filter((names) => isSame(part(form, names), part(before, names))).flat());
  return { form: structuredClone({ ...form, ...taken }), before: { ...before, ...taken } };
}

export const withSpan = (form: Form, span: Span): Form => ({ ...form, ...part(formOf(span, {}), TIMES) });

/** Whether its times are typed to their end. */
export const hasTimes = (form: Form) => isDay(form.startDay) && isDay(form.endDay) && (form.isWholeDays || (form.startTime !== '' && form.endTime !== ''));

/** How it looks in the calendar, if it has a place there. */
export function entryOf(form: Form, id: string): Entry | null {
  if (!hasTimes(form)) return null;
  const [calendar, mark] = [form.calendar || DEFAULT_CALENDAR, form.isTentative ? ('tentative' as const) : null];
  return { ...spanOf(form), id, title: form.title, calendar, mark, isExpected: true, isCancelled: false, occurrence: null, bookings: [] };
}

export function formOf(span: Span, event: CalendarEvent, room = ''): Form {
  const end = span.isWholeDays ? unwall(wall(span.end) - DAY) : span.end;
  const time = (local: string, otherwise: string) => (span.isWholeDays ? otherwise : local.slice(11, 16));
  return {
    title: event.title ?? '',
    calendar: event['fasti:calendar'] === DEFAULT_CALENDAR ? '' : (event['fasti:calendar'] ?? ''),
    isWholeDays: span.isWholeDays,
    startDay: span.start.slice(0, 10),
    startTime: time(span.start, '09:00'),
    endDay: end.slice(0, 10),
    endTime: time(span.end, '10:00'),
    place: firstPlace(event)?.[1].name ?? '',
    notes: event.description ?? '',
    isTentative: event.status === 'tentative',
    privacy: String(event.privacy ?? 'public'),
    repeat: repeatOf(event),
    room,
    zone: event.timeZone && isKnownZone(event.timeZone) ? event.timeZone : readersZone,
    attendees: inviteesOf(event),
    typedGuest: '',
    link: meetingLinkOf(event),
    reminder: remindersOf(event)[0] ?? null,
  };
}

/** Fills in the fields that a draft from an earlier release lacks. */
export const completed = (form: Form): Form => ({ ...{ zone: readersZone, attendees: [], typedGuest: '', link: '', reminder: null }, ...form });

/** Converts the start and the end to another zone. One that is still being typed stays as it is. */
export function inZone(form: Form, from: string, to: string): Form {
  if (form.isWholeDays || from === to) return form;
  const convert = (day: string, time: string): [string, string] => {
    if (!isDay(day) || time === '') return [day, time];
    const local = rezoned(`${day}T${time}:00`, from, to);
    return [local.slice(0, 10), local.slice(11, 16)];
  };
  const [[startDay, startTime], [endDay, endTime]] = [convert(form.startDay, form.startTime), convert(form.endDay, form.endTime)];
  return { ...form, startDay, startTime, endDay, endTime };
}

/** Such as "Mon, Jan 4, 9:00 AM – 10:00 AM". */
export function describeTimes(form: Form): string {
  const { start, end } = spanOf(form);
  const from = [atDay(start), !form.isWholeDays && atHour(start)];
  const to = [form.endDay !== form.startDay && atDay(form.endDay), !form.isWholeDays && atHour(end)];
  return [from, to].map((parts) => parts.filter(Boolean).join(', ')).filter(Boolean).join(' – ');
}

const firstPlace = (event: CalendarEvent) => Object.entries(event.locations ?? {})[0];

/** The end goes along when the start is changed. */
export function withStart(form: Form, startDay: string, startTime: string): Form {
  const length = hasTimes(form) ? wall(spanOf(form).end) - wall(spanOf(form).start) : form.isWholeDays ? DAY : DAY / 24;
  const moved = unwall(wall(`${startDay}T${form.isWholeDays ? '00:00' : startTime}`) + length);
  if (form.isWholeDays) return { ...form, startDay, endDay: unwall(wall(moved) - DAY).slice(0, 10) };
  return { ...form, startDay, startTime, endDay: moved.slice(0, 10), endTime: moved.slice(11, 16) };
}

export function spanOf(form: Form): Span {
  if (form.isWholeDays) {
    const end = unwall(wall(form.endDay) + DAY);
    return { start: `${form.startDay}T00:00:00`, end, isWholeDays: true };
  }
  const [start, end] = [`${form.startDay}T${form.startTime}:00`, `${form.endDay}T${form.endTime}:00`];
  return { start, end, isWholeDays: false };
}

/** What is wrong with it, in words; null if nothing is. One of a series may be moved past its end. */
export function wrongWith(form: Form, isOne = false): string | null {
  if (form.title.trim() === '') return t.event.wrong.title;
  if (!hasTimes(form)) return t.event.wrong.times;
  const { start, end, isWholeDays } = spanOf(form);
  if (wall(end) < wall(start) || (isWholeDays && wall(end) <= wall(start))) return t.event.wrong.order;
  if (!isWholeDays && [start, end].some(isSkipped)) return t.event.wrong.skipped;
  if (!isOne && form.repeat.until !== '' && form.repeat.until < form.startDay) return t.event.wrong.until;
  if (!isOne && form.typedGuest.trim() !== '') return t.meeting.unpicked(form.typedGuest.trim());
  if (form.link.trim() !== '' && !isWebAddress(form.link.trim())) return t.meeting.wrongLink;
  return null;
}

/** A new event. */
export function newEvent(form: Form): JsonObject {
  const rules = rulesOf(form.repeat, inZone(form, readersZone, form.zone).startDay);
  return {
    '@type': 'Event',
    title: form.title.trim(),
    ...timesOf(spanOf(form), form.zone),
    ...invitationPatch({}, [], form.attendees),
    ...(form.link.trim() === '' ? {} : meetingLinkPatch({}, form.link.trim())),
    ...reminderPatch({}, form.reminder),
    ...(form.calendar.trim() === '' ? {} : { 'fasti:calendar': form.calendar.trim() }),
    ...(form.place.trim() === '' ? {} : { locations: { '1': { '@type': 'Location', name: form.place.trim() } } }),
    ...(form.notes.trim() === '' ? {} : { description: form.notes }),
    ...(form.isTentative ? { status: 'tentative' } : {}),
    ...(form.privacy === 'public' ? {} : { privacy: form.privacy }),
    ...(rules === null ? {} : { recurrenceRules: rules }),
  };
}

/** The patch of an occurrence for what the form changes, and nothing else: what others changed meanwhile stays. */
export function changes(form: Form, before: Form, { master, event }: Occurrence, scope: Scope): JsonObject {
  const isOne = scope === 'one';
  if (isOne && !isSame(part(form, OF_SERIES), part(before, OF_SERIES))) throw new Error(t.event.wrong.wholeSeries);

  const needsZone = form.zone !== before.zone || before.isWholeDays;
  const patch = timesPatch(master, spanOf(before), spanOf(form), needsZone && !form.isWholeDays ? form.zone : undefined);
  if (form.title !== before.title) patch.title = form.title.trim();
  if (form.notes !== before.notes) patch.description = form.notes === '' && !isOne ? null : form.notes;
  if (form.place !== before.place) {
    const [id = '1'] = firstPlace(isOne ? event : master) ?? [];
    const name = form.place.trim();
    patch.locations = { [id]: name === '' && !isOne ? null : { '@type': 'Location', name } };
  }
  if (form.isTentative !== before.isTentative) patch.status = form.isTentative ? 'tentative' : 'confirmed';

  Object.assign(patch, invitationPatch(master, before.attendees, form.attendees));
  if (form.link.trim() !== before.link.trim()) Object.assign(patch, meetingLinkPatch(master, form.link.trim()));
  if (form.reminder !== before.reminder) Object.assign(patch, reminderPatch(master, form.reminder));
  if (form.privacy !== before.privacy) patch.privacy = form.privacy;
  if (form.calendar.trim() !== before.calendar) patch['fasti:calendar'] = form.calendar.trim() || null;
  if (!isSame(form.repeat, before.repeat) && form.repeat.frequency !== 'other') patch.recurrenceRules = changedRules(master, before.repeat, form.repeat);
  return patch;
}
