// A policy as people read it: its days, its text, and what its publisher says of it besides, by name.

import { diffWordsWithSpace } from 'diff';
import { isObject } from '../lib/patch';
import { t } from '../lib/texts';
import { atWall, dayAfter, duration, isDay, readersLocale, wall } from '../lib/time';
import type { CalendarEvent } from '../lib/types';
import { said } from '../views/said';

export interface Part {
  /** Names are their publishers' words, and may be the same. */
  key: string;
  name: string;
  value: string;
}

/** `budget_total` as "Budget total". */
const spoken = (name: string): string => {
  const words = name.replace(/[_-]+/g, ' ').replace(/([a-z])([A-Z])/g, '$1 $2').toLowerCase();
  return words.charAt(0).toUpperCase() + words.slice(1);
};

function worded(it: unknown): string {
  if (Array.isArray(it)) return it.map(worded).join(', ');
  if (isObject(it)) return Object.entries(it).filter(([name]) => name !== '@type').map(([name, part]) => `${spoken(name)}: ${worded(part)}`).join('; ');
  return typeof it === 'number' ? it.toLocaleString(readersLocale, { useGrouping: Math.abs(it) >= 10_000, maximumFractionDigits: 20 }) : said(it);
}

/** Its first and last day; empty where its publisher says none, or something else. */
export function datesOf(content: CalendarEvent): { start: string; end: string } {
  const { start, end } = content['fasti:policy'] ?? {};
  return isDay(start) ? { start, end: isDay(end) ? end : '' } : { start: '', end: '' };
}

/** All that a signature covers besides title, days and text; but for what says those once more, or is so in every policy. */
export function detailsOf(content: CalendarEvent): Part[] {
  const { 'fasti:policy': policy = {}, title, description: _, 'fasti:name': _name, ...event } = content;
  const { id, payload, verbatim: _verbatim, ...more } = policy;
  const { start, end } = datesOf(content);
  const days = start && { start: `${start}T00:00:00`, duration: duration(wall(dayAfter(end || start)) - wall(start), true) };
  const usual = { '@type': 'Event', 'fasti:calendar': 'policies', showWithoutTime: true, status: 'confirmed', ...days };
  const repeated = { policy_id: id, title, start_date: start, end_date: end, description: textOf(content) };
  const parts = (of: string, all: object, known: Record<string, unknown>, names: Record<string, string> = {}) =>
    Object.entries(all).filter(([name, it]) => it !== known[name]).map(([name, it]) => ({ key: `${of}/${name}`, name: names[name] ?? spoken(name), value: worded(it) }));
  return [...parts('payload', isObject(payload) ? payload : { payload }, repeated), ...parts('policy', more, { start, end, type: more.type === 'policy_update' ? more.type : 'policy_start' }), ...parts('event', event, usual, t.policies.fields)];
}

export function daysOf(content: CalendarEvent): string {
  const { start, end } = datesOf(content);
  return start ? t.policies.days(atWall(start, true), end ? atWall(end, true) : '') : '';
}

function partsOf(content: CalendarEvent): Part[] {
  const { start, end } = datesOf(content);
  return [
    { key: 'title', name: t.policies.name, value: content.title ?? '' },
    { key: 'first', name: t.policies.first, value: start ? atWall(start, true) : '' },
    { key: 'last', name: t.policies.last, value: end ? atWall(end, true) : '' },
    { key: 'text', name: t.policies.text, value: textOf(content) },
    ...detailsOf(content),
  ];
}

/** Publishers may say it among their own fields. */
export const textOf = (content: CalendarEvent): string =>
  content.description ?? String(content['fasti:policy']?.payload?.description ?? '');

export interface Piece {
  text: string;
  is: 'same' | 'added' | 'removed';
}

/** What differs between two versions, part by part. */
export function differences(before: CalendarEvent, after: CalendarEvent): { name: string; pieces: Piece[] }[] {
  const [old, now] = [before, after].map((it) => new Map(partsOf(it).map((part) => [part.key, part])));
  return [...new Map([...old!, ...now!])].flatMap(([key, { name }]) => {
    const [was, is] = [old!.get(key)?.value ?? '', now!.get(key)?.value ?? ''];
    if (was === is) return [];
    // Half of a date or of a sum says nothing.
    const whole: Piece[] = [{ text: was, is: 'removed' }, { text: ' → ', is: 'same' }, { text: is, is: 'added' }];
    const byWords = () => diffWordsWithSpace(was, is).map((it): Piece => ({ text: it.value, is: it.added ? 'added' : it.removed ? 'removed' : 'same' }));
    return { name, pieces: key === 'text' || key === 'title' ? byWords() : whole };
  });
}
