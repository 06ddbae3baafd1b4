// A policy as people read it: its days, its text, and what its publisher says of it besides, by name.

import { isObject } from '../lib/patch';
import { t } from '../lib/texts';
import { atWall, dayAfter, duration, isDay, readersLocale, wall } from '../lib/time';
import type { CalendarEvent, JsonObject } from '../lib/types';
import { said } from '../views/said';
import { amendmentsOf, withFields } from './amendments';
import { audienceOf, currentName, isOffice } from './audience';
import { datesOf } from './dates';
import { attachmentOf, describeFile, documentsOf, isStored, type Attachment } from './documents';
import { describeMeeting, isTime, meetingOf, roomOf } from './meeting';
import { ruleOf } from './rrule';
import { describeHours, describeLength, describeRule, listOf } from './schedule';

export interface Part {
  /** Names are their publishers' words, and may be the same. */
  key: string;
  name: string;
  value: string;
  /** Distinguishes versions that read alike, such as two zones named "Mountain Time". */
  exact?: string | undefined;
  file?: Attachment;
}

/** Members that map IDs, which mean nothing to a reader, to objects. */
const COLLECTIONS = ['locations', 'virtualLocations', 'links', 'participants'];

/** The fields that an amendment can set. */
const DATED_TERMS: Record<string, [key: string, name: string, cleared?: string]> = {
  title: ['title', t.policies.name],
  description: ['text', t.policies.text],
  'fasti:offices': ['offices', t.terms.audience, t.terms.allOffices],
  'fasti:documents': ['files', t.documents.title],
  'fasti:meeting': ['meeting', t.terms.meeting],
  'fasti:implement_by': ['due', t.terms.due],
  'fasti:suspended': ['stay', t.timeline.suspendedAt, t.timeline.noOffice],
};

const MOVES = 'fasti:moved_meetings';

/** `budget_total` as "Budget total". */
export const spoken = (name: string): string => {
  const words = name.replace(/[_-]+/g, ' ').replace(/([a-z])([A-Z])/g, '$1 $2').toLowerCase();
  return words.charAt(0).toUpperCase() + words.slice(1);
};

const membersOf = (object: JsonObject) => Object.entries(object).filter(([name]) => name !== '@type');

function worded(it: unknown): string {
  if (Array.isArray(it)) return it.map(worded).join(', ');
  if (isObject(it)) return membersOf(it).map(([name, part]) => `${spoken(name)}: ${worded(part)}`).join('; ');
  return typeof it === 'number' ? it.toLocaleString(readersLocale, { useGrouping: Math.abs(it) >= 10_000, maximumFractionDigits: 20 }) : said(it);
}

const fieldName = (name: string) => (Object.hasOwn(t.policies.fields, name) ? t.policies.fields[name]! : spoken(name));

/** The value of a JSCalendar member. */
function describeMember(name: string, value: unknown): string {
  if (name === 'duration' && typeof value === 'string') return describeLength(value);
  if (name === 'status' && (value === 'cancelled' || value === 'tentative' || value === 'confirmed')) return t.policies.statuses[value];
  if (!isObject(value)) return worded(value);
  if (name === 'recurrenceOverrides') return Object.entries(value).map(([id, patch]) => `${said(id)} (${describeOverride(patch)})`).join('; ');
  const describeItem = (item: unknown) => worded(isObject(item) && membersOf(item).length === 1 ? membersOf(item)[0]![1] : item);
  return COLLECTIONS.includes(name) ? Object.values(value).map(describeItem).join(', ') : worded(value);
}

function describeOverride(patch: unknown): string {
  if (!isObject(patch)) return worded(patch);
  if (patch.excluded === true) return t.policies.statuses.cancelled;
  const { 'fasti:added': _, ...members } = patch;
  return Object.entries(members).map(([name, value]) => `${fieldName(name)}: ${describeMember(name, value)}`).join(', ') || t.schedule.added;
}

/** The readable deadlines, earliest first. */
export function deadlinesOf(content: CalendarEvent): { name: string; day: string }[] {
  const deadlines = content['fasti:policy']?.deadlines;
  const all = Object.entries(isObject(deadlines) ? deadlines : {}).filter(([, day]) => typeof day === 'string' && isDay(day));
  return all.map(([name, day]) => ({ name, day })).sort((a, b) => a.day.localeCompare(b.day) || a.name.localeCompare(b.name));
}

/** The audience, meeting, deadlines and due date, by member. A member that is missing here is malformed, and is listed as it is. */
function termsOf(content: CalendarEvent): Record<string, Part[]> {
  const { offices, deadlines, implementBy, suspended, documents, replaces, movedMeetings } = content['fasti:policy'] ?? {};
  const terms: Record<string, Part[]> = {};
  const part = (key: string, name: string, value: string | undefined, exact?: string) => (value ? [{ key, name, value, exact }] : []);
  if (Array.isArray(offices) && offices.every(isOffice)) terms.offices = part('offices', t.terms.audience, listOf(audienceOf(content).map(currentName).sort()));
  if (Array.isArray(documents) && documents.every(isStored)) {
    terms.documents = documents.map(attachmentOf).map((file) => ({ key: `file/${file.title}`, name: t.documents.one, value: describeFile(file), file }));
  }
  if (typeof replaces === 'string') terms.replaces = part('replaces', t.authoring.replaces, replaces);
  const meeting = meetingOf(content);
  if (meeting) {
    terms.meetings = [
      ...part('meeting', t.terms.meeting, describeMeeting(meeting, datesOf(content).start), meeting.timeZone),
      ...part('meeting/title', t.terms.meetingName, meeting.title),
      ...part('meeting/room', t.event.room, roomOf(meeting)?.name),
      ...part('meeting/except', t.terms.skipped, listOf((meeting.except ?? []).map((day) => atWall(day, true)))),
    ];
  }
  const days = deadlinesOf(content);
  if (isObject(deadlines) && Object.keys(deadlines).length === days.length) {
    terms.deadlines = days.flatMap(({ name, day }) => part(`deadline/${name}`, t.terms.deadline(name), atWall(day, true)));
  }
  if (isObject(movedMeetings)) terms.movedMeetings = Object.entries(movedMeetings).flatMap(([day, start]) => partsOfTerm(`${MOVES}/${day}`, start, day));
  if (isDay(implementBy)) terms.implementBy = part('due', t.terms.due, atWall(implementBy, true));
  if (typeof suspended === 'boolean') terms.suspended = part('stay', t.timeline.suspendedAt, suspended ? t.terms.allOffices : '');
  if (Array.isArray(suspended) && suspended.every(isOffice)) terms.suspended = part('stay', t.timeline.suspendedAt, listOf(suspended.map(currentName).sort()));
  return terms;
}

/** The event's own schedule, if it has a time or repeats. */
function scheduleOf({ start, duration = 'PT0S', timeZone, showWithoutTime, recurrenceRules = [] }: CalendarEvent): Part | null {
  const [day, time] = [String(start).slice(0, 10), String(start).slice(11, 16)];
  if (!isDay(day) || !isTime(time) || !Array.isArray(recurrenceRules) || !recurrenceRules.every(isObject)) return null;
  if (showWithoutTime && recurrenceRules.length === 0) return null;
  const hours = showWithoutTime ? `${t.today.wholeDay} (${describeLength(duration)})` : describeHours(time, duration, timeZone);
  const rules = recurrenceRules.map((rule) => describeRule(ruleOf(rule), day, `${hours}, ${t.schedule.starting(atWall(day, true))}`)).join('; ');
  const value = rules || `${atWall(day, true)}, ${hours}`;
  return { key: 'schedule', name: t.schedule.title, value, exact: timeZone ?? undefined };
}

/** All that a signature covers besides title, days and text; but for what says those once more, or is so in every policy. */
export function detailsOf(content: CalendarEvent): Part[] {
  const { 'fasti:policy': policy = {}, title, description: _, 'fasti:name': _name, ...event } = content;
  const documents = documentsOf(content);
  if (isObject(event.links)) {
    const others = Object.entries(event.links).filter(([id]) => !Object.hasOwn(documents, id));
    event.links = others.length > 0 ? Object.fromEntries(others) : undefined;
  }
  const { id, payload, verbatim: _verbatim, amendments: _amendments, request: _request, type, ...more } = policy;
  const { start, end } = datesOf(content);
  const [terms, schedule] = [termsOf(content), scheduleOf(content)];
  const days = start && { start: `${start}T00:00:00`, duration: duration(wall(dayAfter(end || start)) - wall(start), true) };
  const scheduled = schedule && Object.fromEntries(['start', 'duration', 'timeZone', 'showWithoutTime', 'recurrenceRules'].map((name) => [name, content[name]]));
  const usual = { '@type': 'Event', 'fasti:calendar': 'policies', showWithoutTime: true, status: 'confirmed', ...days, ...scheduled };
  const repeated = { policy_id: id, title, start_date: start, end_date: end, description: payloadText(content) };
  const unusual = (all: object, known: Record<string, unknown>) => Object.entries(all).filter(([name, it]) => it !== known[name]);
  const parts = (of: string, all: [string, unknown][]) => all.map(([name, it]) => ({ key: `${of}/${name}`, name: spoken(name), value: worded(it) }));
  const isUsualType = type === undefined || type === 'policy_start' || type === 'policy_update';
  return [
    ...Object.entries(documents).map(([id, file]) => ({ key: `document/${id}`, name: t.documents.one, value: describeFile(file), file })),
    ...(schedule ? [schedule] : []),
    ...Object.values(terms).flat(),
    ...parts('payload', unusual(isObject(payload) ? payload : { payload }, repeated)),
    ...parts('policy', unusual(more, { start, end }).filter(([name]) => !Object.hasOwn(terms, name))),
    ...(isUsualType ? [] : [{ key: 'type', name: t.policies.type, value: t.policies.types[type] ?? worded(type) }]),
    ...unusual(event, usual).map(([name, it]) => ({ key: `event/${name}`, name: fieldName(name), value: describeMember(name, it) })),
  ];
}

export function daysOf(content: CalendarEvent): string {
  const { start, end } = datesOf(content);
  return start ? t.policies.days(atWall(start, true), end ? atWall(end, true) : '') : '';
}

/** All terms, without amendments. */
export function partsOf(content: CalendarEvent): Part[] {
  const { start, end } = datesOf(content);
  return [
    { key: 'title', name: t.policies.name, value: content.title ?? '' },
    { key: 'first', name: t.policies.first, value: start ? atWall(start, true) : '' },
    { key: 'last', name: t.policies.last, value: end ? atWall(end, true) : '' },
    { key: 'text', name: t.policies.text, value: textOf(content) },
    // Defaults, which the details replace.
    { key: 'offices', name: t.terms.audience, value: t.terms.allOffices },
    { key: 'event/status', name: fieldName('status'), value: t.policies.statuses.confirmed },
    // The publication type alone is not a change.
    ...detailsOf(content).filter(({ key }) => key !== 'type'),
  ];
}

/** The terms that an amendment sets or clears. */
export function amendmentParts(content: CalendarEvent, { 'fasti:request': _request, ...fields }: JsonObject): Part[] {
  const blank = { 'fasti:policy': { start: datesOf(content).start } };
  return Object.entries(fields).flatMap(([field, value]) => {
    const [key, name, cleared = t.policies.unset] = Object.hasOwn(DATED_TERMS, field) ? DATED_TERMS[field]! : [`payload/${field}`, spoken(field)];
    const parts = detailsOf(withFields(blank, { [field]: value }));
    // The details have neither the title nor the text, and omit the members that an object clears.
    if (parts.length > 0 && Object.hasOwn(DATED_TERMS, field)) return parts;
    return { key, name, value: value === null || (Object.hasOwn(DATED_TERMS, field) && typeof value !== 'string') ? cleared : worded(value) };
  });
}

/** The name of an effect's field. Members of the event that are no terms begin with "Event ". */
export function termName(field: string): string {
  const [name = '', ...rest] = field.replace(/^Event /, '').split('/');
  const item = rest.join('/');
  if (name === 'fasti:deadlines') return t.terms.deadline(item);
  if (name === MOVES) return t.review.meetingOn(isDay(item) ? atWall(item, true) : item);
  const names: Record<string, string> = { start_date: t.policies.first, end_date: t.policies.last, 'fasti:replaces': t.authoring.replaces, recurrenceRules: t.event.repeats };
  return Object.hasOwn(DATED_TERMS, name) ? DATED_TERMS[name]![1] : Object.hasOwn(names, name) ? names[name]! : fieldName(name);
}

/** One value of an effect's field, as it reads on the policy's page. */
export function partsOfTerm(field: string, value: unknown, first: string): Part[] {
  const part = (text: string, key = field): Part[] => [{ key, name: termName(field), value: text }];
  if (field === 'description' || field === 'title') return part(value === null ? '' : String(value), DATED_TERMS[field]![0]);
  if (value === null) return field === 'fasti:offices' ? part(t.terms.allOffices, 'offices') : field.startsWith(MOVES) ? part(t.review.usualTime) : [];
  if (Object.hasOwn(DATED_TERMS, field)) return detailsOf(withFields({ 'fasti:policy': { start: first } }, { [field]: value }));
  if (field.startsWith('Event links/')) return detailsOf({ links: { link: value } } as CalendarEvent);
  if (field === 'Event recurrenceRules' && Array.isArray(value)) return part(value.map((rule: JsonObject) => describeRule(ruleOf(rule), '', '')).join('; '));
  if (typeof value === 'string' && isDay(value.slice(0, 10)) && /^.{10}(T\d\d:\d\d)?$/.test(value)) return part(atWall(value));
  return part(field.startsWith('Event ') ? describeMember(field.slice('Event '.length), value) : worded(value));
}

/** The original values of the terms that any amendment sets. */
export function originalParts(content: CalendarEvent): Part[] {
  const amended = new Set(amendmentsOf(content).flatMap(([, fields]) => amendmentParts(content, fields).map(({ key }) => key)));
  return partsOf(content).filter(({ key, value }) => amended.has(key) && value !== '');
}

/** The payload's copy of the text. It can be outdated, and counts only if the event has no description. */
function payloadText(content: CalendarEvent): string | undefined {
  const copy = content['fasti:policy']?.payload?.description;
  return typeof copy === 'string' ? copy : undefined;
}

export const textOf = (content: CalendarEvent): string => content.description ?? payloadText(content) ?? '';
