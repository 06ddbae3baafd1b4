// Times as people read them, and as JSCalendar writes them: local date-times `2026-11-30T09:00:00` without a
// zone. Arithmetic on those is done as if they were UTC, where no hour is missing or twice.

import { readersLocale } from './texts';

export const readersZone = Intl.DateTimeFormat().resolvedOptions().timeZone || 'UTC';
export { readersLocale };

export const MINUTE = 60_000;
export const DAY = 24 * 60 * MINUTE;

const pad = (number: number, digits = 2) => String(number).padStart(digits, '0');

/** A local date-time as milliseconds, for arithmetic. */
export function wall(local: string): number {
  const [date, time = '00:00:00'] = local.split('T');
  return Date.parse(`${date}T${time.length === 5 ? `${time}:00` : time}Z`);
}

/** Whether a text is a day that there is. A date field passes through the year 20 on its way to 2026. */
export function isDay(text: string | undefined): text is string {
  if (text === undefined || !/^[1-8]\d{3}-\d\d-\d\d$/.test(text)) return false;

  // Browsers read February 30 as a day in March.
  return new Date(wall(text)).getUTCDate() === Number(text.slice(8));
}

/** The way back. */
export const unwall = (milliseconds: number): string => new Date(milliseconds).toISOString().slice(0, 19);

/** What the browser's zone says of a moment. */
export const localOf = (date: Date): string =>
  `${pad(date.getFullYear(), 4)}-${pad(date.getMonth() + 1)}-${pad(date.getDate())}` +
  `T${pad(date.getHours())}:${pad(date.getMinutes())}:${pad(date.getSeconds())}`;

const formats = new Map<string, Intl.DateTimeFormat>();

/** The local date-time of a moment in a zone, as milliseconds for arithmetic. */
function wallIn(zone: string, moment: number): number {
  let format = formats.get(zone);
  if (!format) {
    const digits = { year: 'numeric', month: '2-digit', day: '2-digit' } as const;
    const time = { hour: '2-digit', minute: '2-digit', second: '2-digit', hourCycle: 'h23' } as const;
    format = new Intl.DateTimeFormat('en-US', { timeZone: zone, calendar: 'gregory', ...digits, ...time });
    formats.set(zone, format);
  }
  const part = Object.fromEntries(format.formatToParts(moment).map(({ type, value }) => [type, Number(value)]));
  return Date.UTC(part.year!, part.month! - 1, part.day!, part.hour!, part.minute!, part.second!);
}

/** The moment of a local date-time in a zone; of an hour that is skipped or comes twice, as with the offset before. */
export function momentIn(zone: string, local: string): number {
  if (zone === readersZone) return new Date(unwall(wall(local))).getTime();
  const aim = wall(local);
  const before = wallIn(zone, aim - DAY) - (aim - DAY);
  const after = wallIn(zone, aim + DAY) - (aim + DAY);
  const first = aim - before;
  return wallIn(zone, first) === aim || before === after ? first : fits(zone, aim - after, aim) ?? first;
}

const fits = (zone: string, moment: number, aim: number) => (wallIn(zone, moment) === aim ? moment : undefined);

/** Whether the reader's clocks skip a local date-time, as when daylight saving time begins. */
export const isSkipped = (local: string): boolean => wallIn(readersZone, momentIn(readersZone, local)) !== wall(local);

/** A local date-time of one zone as one of another. */
export function rezoned(local: string, from: string, to: string): string {
  return from === to ? local : unwall(wallIn(to, momentIn(from, local)));
}

/** Imported events can have zones that the browser does not know. */
export function isKnownZone(zone: string): boolean {
  try {
    return !Number.isNaN(wallIn(zone, 0));
  } catch {
    return false;
  }
}

/** Milliseconds as an ISO 8601 duration; whole days stay days. */
export function duration(milliseconds: number, inDays = false): string {
  if (inDays) return `P${Math.max(1, Math.round(milliseconds / DAY))}D`;
  const minutes = Math.max(0, Math.round(milliseconds / MINUTE));
  const [hours, rest] = [Math.floor(minutes / 60), minutes % 60];
  if (minutes === 0) return 'PT0S';
  return `PT${hours > 0 ? `${hours}H` : ''}${rest > 0 ? `${rest}M` : ''}`;
}

const styles = new Map<string, Intl.DateTimeFormat>();

/** How the reader writes local date-times. Made when it is first needed: each takes a phone some milliseconds. */
export function format(options: Intl.DateTimeFormatOptions): Intl.DateTimeFormat {
  const key = JSON.stringify(options);
  if (!styles.has(key)) styles.set(key, new Intl.DateTimeFormat(readersLocale, { timeZone: 'UTC', ...options }));
  return styles.get(key)!;
}

/** A moment (milliseconds since 1970, or RFC 3339) in the reader's zone. */
export const atMoment = (at: number | string): string => atWall(localAt(at));

/** Like `atMoment`, but it names the zone. */
export const atZonedMoment = (at: number): string =>
  format({ year: 'numeric', month: 'short', day: 'numeric', hour: 'numeric', minute: '2-digit', timeZone: readersZone, timeZoneName: 'short' }).format(at);

/** A moment's time of day in the reader's zone, which it names: `9:00 AM MST`. */
export const atHourInZone = (at: number): string => format({ hour: 'numeric', minute: '2-digit', timeZone: readersZone, timeZoneName: 'short' }).format(at);

/** A moment (RFC 3339) in the reader's zone, which it names: `Fri, Dec 25, 9:00 AM MST`. */
export const atZoned = (moment: string): string =>
  format({ weekday: 'short', month: 'short', day: 'numeric', hour: 'numeric', minute: '2-digit', timeZone: readersZone, timeZoneName: 'short' }).format(new Date(moment));

/** A local date-time, or its day, as it is. */
export const atWall = (local: string, isDay = false): string =>
  format({ dateStyle: 'medium', ...(!isDay && local.length > 10 && { timeStyle: 'short' }) }).format(wall(local));

/** Formats the ISO dates in a text from the node. */
export const withReadableDays = (text: string): string => text.replace(/\b\d{4}-\d\d-\d\d\b/g, (day) => (isDay(day) ? atWall(day, true) : day));

/** How long ago, or in what time. */
export function ago(at: number, now = Date.now()): string {
  const relative = new Intl.RelativeTimeFormat(readersLocale, { numeric: 'auto' });
  const seconds = Math.round((at - now) / 1000);
  for (const [unit, size] of [['day', 86_400], ['hour', 3600], ['minute', 60]] as const) {
    if (Math.abs(seconds) >= size) return relative.format(Math.trunc(seconds / size), unit);
  }
  return relative.format(Math.min(0, seconds), 'second');
}

/** Formats are slow, and a calendar says the same days and hours over and over. */
function remembered(say: (part: string) => string): (part: string) => string {
  const said = new Map<string, string>();
  return (part) => {
    const known = said.get(part) ?? say(part);
    said.set(part, known);
    return known;
  };
}
const sayDay = remembered((day) => format({ weekday: 'short', day: 'numeric', month: 'short' }).format(wall(day)));
const sayHour = remembered((time) => format({ hour: 'numeric', minute: '2-digit' }).format(wall(`2000-01-01T${time}`)));

/** A day in a few letters: `Fri, Dec 25`. */
export const atDay = (local: string): string => sayDay(local.slice(0, 10));

/** The hour alone: `9:00 AM`. */
export const atHour = (local: string): string => sayHour(local.slice(11, 16));

/** `9:00 – 10:00 AM`. */
export function atHours(start: string, end: string): string {
  const [from, to] = [atHour(start), atHour(end)];
  const period = /\s\D+$/.exec(to)?.[0];
  return `${period && from.endsWith(period) ? from.slice(0, -period.length) : from} – ${to}`.replace(/(?<=\d) (?=\p{L})/gu, '\u00a0');
}

/** An hour of the day in a few letters: `1 PM`. */
export const hourName = (at: number): string => format({ hour: 'numeric' }).format(at * 3_600_000);

/** The local date-time of now, in the reader's zone. */
export const localNow = (): string => localOf(new Date());

/** So many days after a day. */
export const dayAfter = (day: string, days = 1): string => unwall(wall(day.slice(0, 10)) + days * DAY).slice(0, 10);

/** The last moment of a day in the user's time zone (RFC 3339). An empty day stays empty. */
export const endOf = (day: string): string => day && new Date(momentIn(readersZone, dayAfter(day)) - 1).toISOString();

/** A moment (RFC 3339) as the reader's clock shows it. */
export const localAt = (moment: string | number): string => localOf(new Date(moment));

const locale: Intl.Locale & { getWeekInfo?: () => { firstDay: number }; weekInfo?: { firstDay: number } } = new Intl.Locale(readersLocale);
/** For browsers that don't say: where the page's languages are spoken and weeks begin on Sunday (CLDR). */
const SUNDAYS = 'US CA MX CO PE VE GT HN SV NI PA PY DO PR IN PH SG ZA JM KE'.split(' ');

/** When a week begins where the reader lives: 0 is Sunday. */
export const firstDayOfWeek = ((locale.getWeekInfo?.() ?? locale.weekInfo)?.firstDay ?? (SUNDAYS.includes(locale.maximize().region ?? '') ? 7 : 1)) % 7;
