// An event in one line: "Budget round Mon 9–10 weekly in Room 1 #staff". What is understood is taken out of the text, and
// what is left is the title.

import { readersLocale, t } from '../lib/texts';
import { DAY, dayAfter, isDay, unwall, wall } from '../lib/time';
import type { CalendarInfo, Resource } from '../lib/types';
import type { Form } from './form';
import type { Frequency } from './recurrence';

const words = t.add.words;
const escaped = (text: string) => text.replace(/[.*+?^${}()|[\]\\]/g, '\\$&');
const oneOf = (all: string[]) => `(?:${[...all].sort((a, b) => b.length - a.length).map(escaped).join('|')})`;
/** Whole words only, in any script. */
const whole = (pattern: string) => new RegExp(`(?<![\\p{L}\\p{N}])${pattern}(?![\\p{L}\\p{N}])`, 'iu');

const SUNDAY = Date.UTC(2023, 0, 1);

/** Names of weekdays or months as the reader and English have them, long and short, each with its number. */
function names(part: 'weekday' | 'month', count: number, at: (number: number) => number): Map<string, number> {
  const found = new Map<string, number>();
  for (const locale of [readersLocale, 'en']) {
    for (const style of ['long', 'short'] as const) {
      const format = new Intl.DateTimeFormat(locale, { [part]: style, timeZone: 'UTC' });
      for (let number = 0; number < count; number++) found.set(format.format(at(number)).replace('.', '').toLowerCase(), number);
    }
  }
  return found;
}
const lazily = <T>(make: () => T) => {
  let made: T | undefined;
  return () => (made ??= make());
};
/** Made when somebody types: the page has better to do at first. */
const weekdays = lazily(() => names('weekday', 7, (day) => SUNDAY + day * DAY));
const months = lazily(() => names('month', 12, (month) => Date.UTC(2023, month, 1)));
const isMonthFirst = lazily(() => new Intl.DateTimeFormat(readersLocale).formatToParts(0)[0]?.type === 'month');

const hasTwelveHours = lazily(() => new Intl.DateTimeFormat(readersLocale, { hour: 'numeric' }).resolvedOptions().hour12 === true);

const TIME = '(\\d{1,2})(?:[:.](\\d\\d))?\\s*(am|pm|a\\.m\\.|p\\.m\\.|h|uhr)?';
const FREQUENCIES: Frequency[] = ['daily', 'weekly', 'monthly', 'yearly'];

export interface Understood {
  title: string;
  day?: string;
  start?: string;
  end?: string;
  repeat?: Partial<Form['repeat']>;
  room?: string;
  /** Whichever is free. */
  anyRoom?: boolean;
  calendar?: string;
}

export function understand(text: string, today: string, rooms: Resource[], calendars: Pick<CalendarInfo, 'id' | 'title'>[]): Understood {
  let rest = ` ${text} `;
  const take = (pattern: RegExp): RegExpMatchArray | null => {
    const found = rest.match(pattern);
    if (found) rest = rest.replace(pattern, ' ');
    return found;
  };
  const said: Understood = { title: '' };

  const calendar = take(/(?<=\s)#(\S+)/u)?.[1]?.toLowerCase();
  if (calendar !== undefined) {
    const known = calendars.find((it) => [it.id, it.title].some((name) => name.toLowerCase().startsWith(calendar)));
    said.calendar = known?.id ?? calendar;
  }
  const in_ = `(?:${oneOf([...words.in, ...words.at])}\\s+)?`;
  for (const room of [...rooms].sort((a, b) => b.name.length - a.name.length)) {
    if (said.room === undefined && take(whole(in_ + escaped(room.name)))) said.room = room.id;
  }
  if (said.room === undefined && take(whole(in_ + oneOf(words.freeRoom)))) said.anyRoom = true;
  rest = rest.replace(whole(oneOf(words.noon)), '12:00');

  const every = oneOf(words.every);
  const days = oneOf([...weekdays().keys()]);
  const units = new Map(FREQUENCIES.map((it) => [t.event.units[it].toLowerCase(), it]));
  const interval = take(whole(`${every}\\s+(\\d{1,2})\\s+(${oneOf([...units.keys()])})`));
  // "Every other week" names one of them.
  const unit = [...units.keys()].map((it) => `${escaped(it.slice(0, -1))}${escaped(it.slice(-1))}?`).join('|');
  const other = interval ? null : take(whole(`${oneOf(words.everyOther)}\\s+(?:(${days})|(${unit}))`));
  const onDay = interval || other ? null : take(whole(`${every}\\s+(${days})`));
  if (interval) said.repeat = { frequency: units.get(interval[2]!.toLowerCase())!, interval: Number(interval[1]) };
  else if (other) {
    const named = [...units].find(([it]) => it.startsWith(other[2]?.toLowerCase() ?? ' '));
    said.repeat = { frequency: named?.[1] ?? 'weekly', interval: 2 };
    if (other[1]) said.day = next(weekdays().get(other[1].toLowerCase())!, today);
  } else if (onDay) {
    said.repeat = { frequency: 'weekly' };
    said.day = next(weekdays().get(onDay[1]!.toLowerCase())!, today);
  } else {
    const frequency = FREQUENCIES.find((it) => take(whole(oneOf(words[it as 'daily']))));
    if (frequency) said.repeat = { frequency };
  }

  const at = `(?:${oneOf(words.at)}\\s+)?`;
  const to = `\\s*(?:[-–—]|${oneOf(words.to)})\\s*`;
  const day = dayOf(take, at, days, today);
  if (day && isDay(day)) said.day = dayAfter(day, 0);

  const range = take(whole(`${at}${TIME}${to}${TIME}`));
  const single = range ?? take(whole(`${oneOf(words.at)}\\s+${TIME}`)) ?? take(whole('(\\d{1,2})[:.](\\d\\d)\\s*(am|pm|h|uhr)?')) ?? take(whole('(\\d{1,2})()\\s*(am|pm|uhr)'));
  if (single) {
    // "9–11 am" means both.
    const start = clock(single[1]!, single[2], single[3] ?? (Number(single[1]) <= Number(range?.[4] ?? 0) ? range?.[6] : undefined));
    if (start !== null) said.start = start;
    const end = range && clock(range[4]!, range[5], range[6]);
    if (end) said.end = end;
  }
  const long = take(whole(`(?:${oneOf(words.for)}\\s+)?(\\d+(?:[.,]5)?)\\s*(?:(${oneOf(words.hours)})|${oneOf(words.minutes)})`));
  if (long && said.start !== undefined && said.end === undefined) {
    const minutes = Number(long[1]!.replace(',', '.')) * (long[2] ? 60 : 1);
    said.end = unwall(wall(`2000-01-01T${said.start}`) + minutes * 60_000).slice(11, 16);
  }
  said.title = rest.replace(/\s+/g, ' ').trim();
  return said;
}

function dayOf(take: (pattern: RegExp) => RegExpMatchArray | null, at: string, days: string, today: string): string | null {
  const iso = take(/(?<!\d)(\d{4}-\d\d-\d\d)(?!\d)/);
  if (iso) return iso[1]!;
  if (take(whole(at + oneOf(words.tomorrow)))) return dayAfter(today);
  if (take(whole(at + oneOf(words.today)))) return today;
  const named = oneOf([...months().keys()]);
  const dayMonth = take(whole(`${at}(\\d{1,2})\\.?\\s+(${named})`));
  const monthDay = dayMonth ? null : take(whole(`${at}(${named})\\s+(\\d{1,2})`));
  const written = dayMonth ? [dayMonth[2]!, dayMonth[1]!] : monthDay ? [monthDay[1]!, monthDay[2]!] : null;
  if (written) return coming(months().get(written[0]!.toLowerCase())! + 1, Number(written[1]), today);
  // 9.30 is a time; 9.3. and 9/3 are days.
  const numbers = take(/(?<=\s)(\d{1,2})(?:\/(\d{1,2})|\.(\d{1,2})\.)(?:\/?(\d{4}))?(?=\s)/);
  if (numbers) {
    const [first, second] = [Number(numbers[1]), Number(numbers[2] ?? numbers[3])];
    const [month, day] = (isMonthFirst() && first <= 12) || second > 12 ? [first, second] : [second, first];
    return coming(month, day, numbers[4] ? `${numbers[4]}-01-01` : today);
  }
  const weekday = take(whole(`${at}(${days})\\.?`));
  return weekday ? next(weekdays().get(weekday[1]!.toLowerCase())!, today) : null;
}

/** The next such weekday; today is one. */
const next = (weekday: number, today: string) => dayAfter(today, (weekday - new Date(wall(today)).getUTCDay() + 7) % 7);

/** This year's day, or next year's if it is over. */
function coming(month: number, day: number, today: string): string {
  const pad = (number: number) => String(number).padStart(2, '0');
  const of = (year: number) => `${year}-${pad(month)}-${pad(day)}`;
  const year = Number(today.slice(0, 4));
  return of(year) < today ? of(year + 1) : of(year);
}

function clock(hours: string, minutes: string | undefined, half: string | undefined): string | null {
  let hour = Number(hours);
  const isAfternoon = half?.toLowerCase().startsWith('p');
  if (isAfternoon && hour < 12) hour += 12;
  if (half?.toLowerCase().startsWith('a') && hour === 12) hour = 0;
  // Who says "at 3" where clocks have twelve hours means the afternoon.
  if (half === undefined && hour >= 1 && hour <= 6 && hasTwelveHours()) hour += 12;
  return hour > 23 || Number(minutes ?? 0) > 59 ? null : `${String(hour).padStart(2, '0')}:${minutes || '00'}`;
}

/** The same in a form that began as something else. */
export function filled(form: Form, said: Understood): Form {
  const startDay = said.day ?? form.startDay;
  const isWholeDays = said.start === undefined && said.day !== undefined ? true : said.start === undefined && form.isWholeDays;
  const startTime = said.start ?? form.startTime;
  const hour = unwall(wall(`${startDay}T${startTime}`) + DAY / 24);
  let [endDay, endTime] = said.end === undefined ? [hour.slice(0, 10), hour.slice(11, 16)] : [startDay, said.end];
  if (endDay === startDay && endTime < startTime) endDay = dayAfter(startDay);
  if (isWholeDays) endDay = startDay;
  const repeat = { ...form.repeat, ...said.repeat };
  return { ...form, title: said.title, isWholeDays, startDay, startTime, endDay, endTime, repeat, calendar: said.calendar ?? form.calendar };
}
