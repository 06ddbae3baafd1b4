// Series, as far as the form can say them: every so many days, weeks (on some weekdays), months or years, perhaps until a
// day. What other rules say is kept, and shown as such.

import { replacing } from '../lib/patch';
import { t } from '../lib/texts';
import { DAY, format, unwall, wall } from '../lib/time';
import type { CalendarEvent, JsonObject, Occurrence } from '../lib/types';

export type Frequency = 'daily' | 'weekly' | 'monthly' | 'yearly';

export interface Repeat {
  frequency: Frequency | 'never' | 'other';
  interval: number;
  /** Of weekly ones: `mo`, `tu` and so on, in the event's own zone. None for the day on which it begins. */
  days: string[];
  /** For monthly series on the one weekday in `days`: 1 to 4, or -1 for the last. */
  nth?: number | undefined;
  /** A day, or empty. */
  until: string;
}

const FREQUENCIES: readonly string[] = ['daily', 'weekly', 'monthly', 'yearly'];
export const DAYS = ['su', 'mo', 'tu', 'we', 'th', 'fr', 'sa'];
export const weekdayName = (day: string) => format({ weekday: 'short' }).format(Date.UTC(2023, 0, 1 + DAYS.indexOf(day)));

export const isSeries = (event: CalendarEvent): boolean => (event.recurrenceRules ?? []).length > 0;

export const NTHS = [1, 2, 3, 4, -1];

/** The ordinals that describe a day's weekday in its month. The 25th can be both the fourth and the last. */
export function nthsOf(day: string): number[] {
  const isLast = unwall(wall(day) + 7 * DAY).slice(5, 7) !== day.slice(5, 7);
  return NTHS.filter((nth) => (nth < 0 ? isLast : nth === Math.ceil(Number(day.slice(8, 10)) / 7)));
}

export const weekdayOf = (day: string): string => DAYS[new Date(wall(day)).getUTCDay()]!;

export const describeNth = (nth: number, day: string): string =>
  t.schedule.nthWeekday(t.schedule.ordinals[nth]!, format({ weekday: 'long' }).format(Date.UTC(2023, 0, 1 + DAYS.indexOf(day))));

/** Makes "the first Monday" follow a new start date. */
export function alignedTo(repeat: Repeat, day: string): Repeat {
  if (!repeat.nth) return repeat;
  const nths = nthsOf(day);
  return { ...repeat, days: [weekdayOf(day)], nth: nths.includes(repeat.nth) ? repeat.nth : nths[0] };
}

const ONCE: Repeat = { frequency: 'never', interval: 1, days: [], until: '' };

export function repeatOf(event: CalendarEvent): Repeat {
  const rules = event.recurrenceRules ?? [];
  const [rule] = rules;
  if (!rule) return structuredClone(ONCE);
  const byDay = (rule.byDay ?? []) as JsonObject[];
  const nth = rule.frequency === 'monthly' && byDay.length === 1 ? NTHS.find((known) => known === byDay[0]!.nthOfPeriod) : undefined;
  const known = new Set(['@type', 'frequency', 'interval', 'until', ...(rule.frequency === 'weekly' || nth ? ['byDay', 'firstDayOfWeek'] : [])]);
  const isSimple =
    rules.length === 1 && Object.keys(rule).every((name) => known.has(name)) && byDay.every((it) => it.nthOfPeriod === nth);
  if (!isSimple || !FREQUENCIES.includes(String(rule.frequency))) return { ...ONCE, frequency: 'other' };
  return {
    frequency: rule.frequency as Frequency,
    interval: Number(rule.interval ?? 1),
    days: byDay.map((it) => String(it.day)),
    nth,
    until: String(rule.until ?? '').slice(0, 10),
  };
}

/** The rules to write for a series that begins on this day; null for none. */
export function rulesOf(repeat: Repeat, startDay: string): JsonObject[] | null {
  if (repeat.frequency === 'never' || repeat.frequency === 'other') return null;
  const rule: JsonObject = { '@type': 'RecurrenceRule', frequency: repeat.frequency };
  if (repeat.interval > 1) rule.interval = repeat.interval;
  // On its own weekday alone it needs no other word, and can be dragged to another one.
  const own = DAYS[new Date(wall(startDay)).getUTCDay()];
  if (repeat.frequency === 'weekly' && repeat.days.some((day) => day !== own)) {
    rule.byDay = DAYS.filter((day) => repeat.days.includes(day)).map((day) => ({ '@type': 'NDay', day }));
  }
  if (repeat.frequency === 'monthly' && repeat.nth) rule.byDay = [{ '@type': 'NDay', day: repeat.days[0], nthOfPeriod: repeat.nth }];
  if (repeat.until !== '') rule.until = `${repeat.until}T23:59:59`;
  return [rule];
}

/** A move that the rules can't follow. */
export class UnmovableSeries extends Error {
  constructor() {
    super(t.event.wrong.rules);
  }
}

/**
 * What moves a whole series by so many milliseconds: its start, the days and ends that its rules name, and what
 * was said of single occurrences, which goes by when they begin. One that was given a time of its own keeps it, unless the
 * series is `held` by it.
 */
export function shifted(event: CalendarEvent, by: number, held: string | null): JsonObject {
  const patch: JsonObject = { start: moved(event.start ?? '', by) };
  if (by === 0 || !isSeries(event)) return patch;
  const days = Math.floor(wall(String(patch.start)) / DAY) - Math.floor(wall(event.start ?? '') / DAY);
  const rules = (event.recurrenceRules ?? []).map((rule) => shiftedRule(rule, by, days));
  if (JSON.stringify(rules) !== JSON.stringify(event.recurrenceRules)) patch.recurrenceRules = rules;
  const overrides = Object.entries(event.recurrenceOverrides ?? {});
  if (overrides.length > 0) {
    const changes: JsonObject = {};
    for (const [id, override] of overrides) {
      const changed = { ...override };
      if (typeof override.start === 'string' && (id === held || override.start === id)) changed.start = moved(override.start, by);
      changes[moved(id, by)] = changed;
    }
    patch.recurrenceOverrides = replacing(event.recurrenceOverrides, changes);
  }
  return patch;
}

function shiftedRule(rule: JsonObject, by: number, days: number): JsonObject {
  const changed = { ...rule };
  // An end at midnight names the last day. A later hour must not extend the series, or its policy, by a day.
  if (typeof rule.until === 'string' && rule.until.includes('T')) changed.until = moved(rule.until, rule.until.endsWith('T23:59:59') ? days * DAY : by);
  if (days === 0) return changed;
  const fixed = Object.keys(rule).filter((name) => name.startsWith('by') && name !== 'byDay');
  if (fixed.length > 0) throw new UnmovableSeries();
  if (rule.byDay !== undefined) {
    if (rule.frequency !== 'weekly') throw new UnmovableSeries();
    const later = (day: unknown) => DAYS.at((DAYS.indexOf(String(day)) + days) % 7);
    changed.byDay = (rule.byDay as JsonObject[]).map((it) => ({ ...it, day: later(it.day) }));
    // Days that were in one week stay in one, where weeks are left out.
    if (Number(rule.interval ?? 1) > 1) changed.firstDayOfWeek = later(rule.firstDayOfWeek ?? 'mo');
  }
  return changed;
}

/** The same occurrence after its event was changed: a series that is moved calls it by another time. */
export function occurrenceIn({ etag, event: master }: { etag: string; event: CalendarEvent }, it: Occurrence): Occurrence {
  if (!isSeries(master) && (isSeries(it.master) || it.recurrence_id === null)) return { ...it, etag, master, event: master, recurrence_id: null };
  const id = moved(it.recurrence_id ?? it.master.start!, wall(master.start!) - wall(it.master.start!));
  return { ...it, etag, master, recurrence_id: id, event: { ...master, start: id, ...master.recurrenceOverrides?.[id] } };
}

const moved = (local: string, by: number) => unwall(wall(local) + by);
