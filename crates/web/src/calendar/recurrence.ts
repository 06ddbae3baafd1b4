// Series, as far as the form can say them: every so many days, weeks (on some weekdays), months or years, perhaps until a
// day. What other rules say is kept, and shown as such.

import { isSame } from '../lib/patch';
import { t } from '../lib/texts';
import { DAY, dayAfter, format, unwall, wall } from '../lib/time';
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
    until: lastDayOf(String(rule.until ?? ''), event.start ?? ''),
  };
}

/** The last day that a rule's end includes. A 10:00 series that ends at 9:59 does not meet on that day. */
export function lastDayOf(until: string, start: string): string {
  const day = until.slice(0, 10);
  return until.includes('T') && until.slice(11) < start.slice(11) ? dayAfter(day, -1) : day;
}

/** The rules to write for a series; null for none. Without its first day, they name every weekday. */
export function rulesOf(repeat: Repeat, startDay?: string): JsonObject[] | null {
  if (repeat.frequency === 'never' || repeat.frequency === 'other') return null;
  const rule: JsonObject = { '@type': 'RecurrenceRule', frequency: repeat.frequency };
  if (repeat.interval > 1) rule.interval = repeat.interval;
  // On its own weekday alone it needs no other word, and can be dragged to another one.
  const own = startDay && weekdayOf(startDay);
  if (repeat.frequency === 'weekly' && repeat.days.some((day) => day !== own)) {
    rule.byDay = DAYS.filter((day) => repeat.days.includes(day)).map((day) => ({ '@type': 'NDay', day }));
  }
  if (repeat.frequency === 'monthly' && repeat.nth) rule.byDay = [{ '@type': 'NDay', day: repeat.days[0], nthOfPeriod: repeat.nth }];
  if (repeat.until !== '') rule.until = `${repeat.until}T23:59:59`;
  return [rule];
}

/** A stored series' new rules. They repeat its pattern or its end exactly if the user has not changed that. */
export function changedRules(series: CalendarEvent, before: Repeat, after: Repeat): JsonObject[] | null {
  const [wanted] = rulesOf(after) ?? [];
  const [stored] = series.recurrenceRules ?? [];
  if (!wanted) return null;
  if (!stored || before.frequency === 'other') return [wanted];

  const keepsPattern = isSame({ ...before, until: '' }, { ...after, until: '' });
  const pattern = keepsPattern ? stored : { ...wanted, firstDayOfWeek: stored.firstDayOfWeek };
  return [{ ...pattern, until: after.until === before.until ? stored.until : wanted.until }];
}

/** An occurrence at a place in a version of an event. */
export function occurrenceAt({ etag, event: master }: { etag: string; event: CalendarEvent }, it: Occurrence, id: string | null): Occurrence {
  const event = id === null ? master : { ...master, start: id, ...master.recurrenceOverrides?.[id] };
  return { ...it, etag, master, recurrence_id: id, event };
}

/** Where an occurrence probably is after another user's change: a series that is moved calls it by another time. */
export function occurrenceIn(seen: { etag: string; event: CalendarEvent }, it: Occurrence): Occurrence {
  const master = seen.event;
  if (!isSeries(master) && (isSeries(it.master) || it.recurrence_id === null)) return occurrenceAt(seen, it, null);
  const movedBy = wall(master.start!) - wall(it.master.start!);
  return occurrenceAt(seen, it, unwall(wall(it.recurrence_id ?? it.master.start!) + movedBy));
}
