// An event in one line: "Budget review Mon 9–10 weekly in Room 1 #staff". What is understood is taken out of the text, and
// what is left is the title.

import { readersLocale, t } from '../lib/texts';
import { DAY, dayAfter, isDay, readersZone, unwall, wall } from '../lib/time';
import type { CalendarInfo, Resource } from '../lib/types';
import { inZone, type Form } from './form';
import { DAYS, NTHS, nthsOf, type Frequency } from './recurrence';
import { typedZone } from './typedZone';

const words = t.add.words;
const escaped = (text: string) => text.replace(/[.*+?^${}()|[\]\\]/g, '\\$&');
const oneOf = (all: string[]) => `(?:${[...all].sort((a, b) => b.length - a.length).map(escaped).join('|')})`;
/** Whole words only, in any script. A word after `#` is a name. */
const whole = (pattern: string) => new RegExp(`(?<![\\p{L}\\p{N}#])${pattern}(?![\\p{L}\\p{N}])`, 'iu');

const SUNDAY = Date.UTC(2023, 0, 1);

/** Names of weekdays or months as the reader and English have them, long and short, each with its number. */
function names(part: 'weekday' | 'month', count: number, at: (number: number) => number): Map<string, number> {
  const found = new Map<string, number>();
  for (const locale of ['en', readersLocale]) {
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
const weekdays = lazily(() => new Map([...names('weekday', 7, (day) => SUNDAY + day * DAY), ['tues', 2], ['weds', 3], ['thur', 4], ['thurs', 4]]));
const months = lazily(() => new Map([...names('month', 12, (month) => Date.UTC(2023, month, 1)), ['sept', 8]]));
const isMonthFirst = lazily(() => new Intl.DateTimeFormat(readersLocale).formatToParts(0)[0]?.type === 'month');

const hasTwelveHours = lazily(() => new Intl.DateTimeFormat(readersLocale, { hour: 'numeric' }).resolvedOptions().hour12 === true);

const MERIDIEM = String.raw`[ap]m|[ap]\.m\.?`;
const SUFFIX = String.raw`(${MERIDIEM}|(?<=\d)[ap]|h|uhr)?`;
const TIME = String.raw`(\d{1,2})(?:[:.](\d\d))?\s*${SUFFIX}`;
/** What shows that the number before it is a time. */
const TIME_MARK = String.raw`(?:[:.]\d\d|\s*(?:${MERIDIEM}|h|uhr)(?!\p{L})|[ap](?!\p{L}))`;
const FREQUENCIES: Frequency[] = ['daily', 'weekly', 'monthly', 'yearly'];

export interface Understood {
  title: string;
  day?: string | undefined;
  lastDay?: string | undefined;
  start?: string;
  end?: string;
  isAllDay?: boolean;
  /** The zone of the days and times, if one was named. */
  zone?: string;
  repeat?: Partial<Form['repeat']>;
  room?: string;
  /** Whichever of this office's rooms is free. */
  anyRoom?: boolean;
  calendar?: string;
  /** A part that looks like a date, a time zone or a count, but cannot be read. Saving without it would give the wrong times. */
  unreadable?: string;
}

export function understand(text: string, today: string, rooms: Resource[], calendars: Pick<CalendarInfo, 'id' | 'title'>[]): Understood {
  let rest = ` ${text} `;
  const take = (pattern: RegExp): RegExpMatchArray | null => {
    const found = rest.match(pattern);
    if (found) rest = rest.replace(pattern, ' ');
    return found;
  };
  const said: Understood = { title: '' };
  const readDay = (words: string, from: string): string | undefined => {
    const day = dayOf(words, from);
    if (day === undefined) said.unreadable = words;
    return day;
  };

  // A word that names no calendar is text, as in "Ticket #4521".
  for (const [tag] of text.matchAll(/(?<!\S)#\S+/gu)) {
    const known = calendars.find((it) => [it.id, it.title].some((name) => name.toLowerCase().startsWith(tag.slice(1).toLowerCase())));
    if (known && said.calendar === undefined && take(new RegExp(`(?<=\\s)${escaped(tag)}(?=\\s)`))) said.calendar = known.id;
  }
  const in_ = `(?:${oneOf([...words.in, ...words.at])}\\s+)?`;
  for (const room of [...rooms].sort((a, b) => b.name.length - a.name.length)) {
    if (said.room === undefined && take(whole(in_ + escaped(room.name)))) said.room = room.id;
  }
  if (said.room === undefined && take(whole(in_ + oneOf(words.freeRoom)))) said.anyRoom = true;
  rest = rest.replace(whole(oneOf(words.noon)), '12:00');
  const isEvening = whole(oneOf([...words.tonight, ...words.evening])).test(rest);
  rest = rest.replace(whole(oneOf(words.tonight)), words.today[0]!);
  // In "Movie night at 8", the word also belongs to the title.
  rest = rest.replace(whole(`(${anyDay()}|\\d{1,2})\\s+${oneOf(words.evening)}`), '$1');
  rest = withOrdinalDay(rest, today);

  const typed = typedZone(rest);
  if (typed?.zone) {
    said.zone = typed.zone;
    rest = rest.slice(0, typed.index) + rest.slice(typed.index + typed.text.length);
  } else if (typed) {
    said.unreadable = typed.text;
  }
  rest = withoutPlurals(rest);

  const at = `(?:${oneOf(words.at)}\\s+){0,2}`;
  const nth = nthWeekdayIn(rest, take);
  // "The first Monday in March" is one day.
  if (nth?.month !== undefined) rest += ` ${nthDay(nth, today)} `;
  const repeat = nth && nth.month === undefined ? { frequency: 'monthly' as const, nth: nth.nth } : repeatIn(rest, take);
  // "Next Friday" is in the next week, which starts on Monday.
  const following = !repeat && take(whole(`${at}(?:${oneOf(words.next)}\\s+(${weekday()})|(${weekday()})\\s+${oneOf(words.next)}(?:\\s+week)?)`));
  const earliest = following ? next(1, dayAfter(today)) : today;
  if (following) rest = `${rest.slice(0, following.index)} ${following[1] ?? following[2]} ${rest.slice(following.index)}`;
  const to = `\\s*(?:[-–—]|${oneOf(words.to)})\\s*`;
  if (repeat) {
    // The form can end a series only on a day.
    const count = rest.match(whole(`\\d+\\s*${oneOf(words.times)}`));
    if (count) said.unreadable = count[0];
    const until = take(whole(`${oneOf(words.to)}\\s+${at}(${anyDate()})`));
    const on = repeat.frequency === 'weekly' ? take(whole(`(?:${oneOf(words.every)}\\s+)?${at}(${weekdayList()})`)) : null;
    if (on) repeat.days = [...on[1]!.matchAll(new RegExp(whole(weekday()), 'giu'))].map(([name]) => DAYS[numberOf(weekdays(), name)!]!);
    // Beside weekdays a date is the first one only if a word says so.
    const first = take(whole(`${repeat.days ? `(?=${oneOf(words.at)}\\s)` : ''}${at}(${anyDay()})`));
    const from = first ? readDay(first[1]!, today) : undefined;
    said.day = repeat.days?.map((it) => next(DAYS.indexOf(it), from ?? today)).sort()[0] ?? from;
    said.repeat = { ...repeat, days: repeat.days && repeat.days.length > 1 ? repeat.days : [], until: (until && readDay(until[1]!, said.day ?? today)) || '' };
    if (nth) [said.day, said.repeat.days] = [nthDay(nth, from ?? today), [DAYS[nth.weekday]!]];
  } else {
    // "Jan 26–28" and "26–28 Jan" name their month once.
    rest = rest.replace(whole(`(${month()})\\s+(\\d{1,2})${to}(\\d{1,2})(?![:.]\\d|\\s*[ap]m)`), (all, name, first, last, place) => (/\d\.?\s+$/.test(rest.slice(0, place)) ? all : `${name} ${first} - ${name} ${last}`));
    rest = rest.replace(whole(`(\\d{1,2})\\.?${to}(\\d{1,2})\\.?\\s+(?:de\\s+)?(${month()})(?!\\s+\\d)`), '$1 $3 - $2 $3');
    const days = take(whole(`${at}(${anyDay()})(?:${to}(${anyDay()}))?`));
    said.day = days ? readDay(days[1]!, /\d/.test(days[1]!) ? today : earliest) : undefined;
    if (said.day && days?.[2]) said.lastDay = readDay(days[2], said.day);
  }

  const stated = take(whole(`(?=${oneOf(words.at)}\\s|\\d{1,2}(?:${to}\\d{1,2})?${TIME_MARK})${at}${TIME}${to}${TIME}`));
  const point = stated ? null : (take(whole(`${oneOf(words.at)}\\s+${TIME}`)) ?? take(whole(String.raw`(\d{1,2})[:.](\d\d)\s*${SUFFIX}`)) ?? take(whole(String.raw`(\d{1,2})()\s*(${MERIDIEM}|(?<=\d)p|uhr)`)));
  // Bare numbers are a time only if the line has no other, and then the last ones: "Grades 3-5 planning 10-11".
  const bare = `${TIME}${to}${TIME}`;
  const range = stated ?? (point ? null : take(whole(`${bare}(?!.*\\s\\d{1,2}${to}\\d{1,2}\\s)`)));
  const single = range ?? point;
  if (single) {
    // "9–11 am" means both.
    const half = single[3] ?? (Number(single[1]) <= Number(range?.[4] ?? 0) ? range?.[6] : undefined);
    const start = clock(single[1]!, single[2], half ?? (isEvening ? 'pm' : undefined));
    if (start !== null) said.start = start;
    const end = range && clock(range[4]!, range[5], range[6]);
    // "5–7" ends in the same evening.
    const evening = range && range[6] === undefined && (isEvening || hasTwelveHours()) && clock(range[4]!, range[5], 'pm');
    if (end) said.end = start && evening && end <= start && evening > start ? evening : end;
  }
  const long = take(whole(`(?:${oneOf(words.for)}\\s+)?(\\d+(?:[.,]5)?)\\s*(?:(${oneOf(words.hours)})|${oneOf(words.minutes)})`));
  if (long && said.start !== undefined && said.end === undefined) {
    const minutes = Number(long[1]!.replace(',', '.')) * (long[2] ? 60 : 1);
    said.end = unwall(wall(`2000-01-01T${said.start}`) + minutes * 60_000).slice(11, 16);
  }
  // Beside a time, the words belong to the title: "All-day breakfast at 9".
  if (said.start === undefined && take(whole(oneOf(words.allDay)))) said.isAllDay = true;
  said.title = rest.replace(/\s+/g, ' ').trim();
  return said;
}

// Patterns without groups of their own.
const weekday = () => oneOf([...weekdays().keys()]);
const month = () => oneOf([...months().keys()]);
const keyword = () => oneOf([...words.at, ...words.to, ...words.in, ...words.for, ...words.every, ...words.allDay, ...words.monthly]);
const weekdayList = () => `${weekday()}(?:\\s*(?:[,/&+]|${oneOf(words.and)})\\s*${weekday()})*`;
/** 9.30 is a time; 9.3. and 9/3 are days. In "9-10 Jan 5" the 10 is no day. */
const anyDate = () =>
  String.raw`\d{4}-\d\d-\d\d|(?:(?<![-–:])\d{1,2}\.?\s+(?:de\s+)?${month()}|${month()}\.?\s+\d{1,2}(?:st|nd|rd|th)?)(?:,?\s+20\d\d)?|\d{1,2}(?:/\d{1,2}|\.\d{1,2}\.)(?:/?\d{4})?`;
const anyDay = () => `(?:${weekday()}[.,]?\\s+)?(?:${anyDate()})|${oneOf([...words.today, ...words.tomorrow])}|${weekday()}\\.?`;

/** The number of the last of these names in a text. */
const numberOf = (names: Map<string, number>, text: string) => text.toLowerCase().match(/\p{L}+/gu)?.map((it) => names.get(it)).filter((it) => it !== undefined).at(-1);

/** Rewrites "Mondays and Fridays" as "every Monday and Friday". */
function withoutPlurals(text: string): string {
  const singulars = new Map([...weekdays().keys()].filter((name) => name.length > 4).flatMap((name) => [`${name}s`, t.schedule.weekdays(name)].filter((plural) => plural.endsWith('s')).map((plural) => [plural, name])));
  let needsEvery = !whole(`${oneOf([...words.every, ...words.everyOther, ...words.biweekly, ...words.weekly])}`).test(text);
  return text.replace(new RegExp(whole(`(?:on\\s+)?(${oneOf([...singulars.keys()])})`), 'giu'), (_, plural: string) => {
    const prefix = needsEvery ? `${words.every[0]} ` : '';
    needsEvery = false;
    return prefix + singulars.get(plural.toLowerCase());
  });
}

interface NthWeekday {
  nth: number;
  /** 0 is Sunday. */
  weekday: number;
  /** 0 is January. Undefined for every month. */
  month: number | undefined;
}

/** "First Monday", "monthly on the last Friday", "2nd Tuesday of March". */
function nthWeekdayIn(text: string, take: (pattern: RegExp) => RegExpMatchArray | null): NthWeekday | null {
  const ordinals = new Map([...NTHS.map((nth) => [t.schedule.ordinals[nth]!, nth] as const), ['1st', 1], ['2nd', 2], ['3rd', 3], ['4th', 4]]);
  const [monthly, lead] = [oneOf(words.monthly), `(?:${oneOf([...words.at, ...words.the])}\\s+){0,2}`];
  const pattern = whole(`(${monthly}\\s+)?${lead}(${oneOf(words.every)}\\s+)?(${oneOf([...ordinals.keys()])})\\s+(${weekday()})(?:\\s+(${oneOf(words.ofMonth)}|${monthly})|\\s+(?:of|de|${oneOf(words.in)})\\s+(${month()}))?`);
  const [found, before, every, ordinal = '', day = '', after, monthName] = text.match(pattern) ?? [];
  const nth = ordinals.get(ordinal.toLowerCase());
  // Without a month, "every second Tuesday" means every other week, and "last Friday" means the past.
  const isAmbiguous = !(before ?? after ?? monthName) && (every ? nth === 2 && !/\d/.test(ordinal) : nth === -1);
  if (!found || !nth || isAmbiguous) return null;
  take(pattern);
  return { nth, weekday: numberOf(weekdays(), day)!, month: monthName ? numberOf(months(), monthName) : undefined };
}

/** The next such day, from this one on. */
function nthDay({ nth, weekday, month }: NthWeekday, from: string): string {
  let day = next(weekday, from);
  while (!nthsOf(day).includes(nth) || (month !== undefined && Number(day.slice(5, 7)) !== month + 1)) day = dayAfter(day, 7);
  return day;
}

/** Rewrites "the 15th" as the next such date. In "the 15th floor", it is part of the title. */
function withOrdinalDay(text: string, today: string): string {
  const pattern = whole(`${oneOf(words.the)}\\s+(\\d{1,2})(?:st|nd|rd|th)(?:\\s+of\\s+(${month()})|(?=,|\\s*$|\\s+(?:\\d|${keyword()}\\s)))`);
  return text.replace(pattern, (all, number: string, monthName?: string) => {
    if (monthName) return `${monthName} ${number}`;
    const ahead = Array.from({ length: 62 }, (_, days) => dayAfter(today, days));
    return ahead.find((day) => Number(day.slice(8)) === Number(number)) ?? all;
  });
}

/**
 * Whether a word such as "monthly" only describes the title, as in "Monthly report review tomorrow". It does if a word of the title
 * follows it, unless the rest of the line describes a series too, as in "Weekly sync Mon 9" or "Daily standup starting tomorrow".
 */
function isAdjective(text: string, frequency: Frequency): boolean {
  const single = oneOf(words[frequency].filter((word) => !word.includes(' ')));
  if (!whole(`${single}(?=\\s+(?!(?:${keyword()}|${anyDay()})(?!\\p{L}))\\p{L})`).test(text)) return false;
  if (whole(`(?:${oneOf([words.at[0]!, ...words.to, ...words.every])})\\s+(?:${anyDay()})`).test(text)) return false;

  const [day] = whole(`(?:${anyDay()})`).exec(text) ?? [];
  if (day === undefined) return false;
  return frequency !== 'weekly' || !new RegExp(`^${weekday()}\\.?$`, 'iu').test(day);
}

/** How often. Weekdays stay in the text. */
function repeatIn(text: string, take: (pattern: RegExp) => RegExpMatchArray | null): Partial<Form['repeat']> | null {
  const [every, other] = [oneOf(words.every), oneOf(words.everyOther)];
  if (take(whole(oneOf(words.workdays)))) return { frequency: 'weekly', days: DAYS.slice(1, 6) };
  if (take(whole(oneOf(words.biweekly)))) return { frequency: 'weekly', interval: 2 };
  for (const frequency of FREQUENCIES) {
    // "Every other week" names one of them.
    const often = take(whole(`(?:${every}\\s+(\\d{1,2})|${other})\\s+${t.event.units[frequency]}?`));
    if (often) return { frequency, interval: Number(often[1] ?? 2) };
    if (!isAdjective(text, frequency) && take(whole(oneOf(words[frequency])))) return { frequency };
  }
  const onDays = take(whole(`(?:(${other})|${every})(?=\\s+${weekday()}(?!\\p{L}))`));
  return onDays && { frequency: 'weekly', interval: onDays[1] ? 2 : 1 };
}

/** The day that `anyDay` found: the next such from this one on. */
function dayOf(text: string, from: string): string | undefined {
  const numbers = (text.match(/\d+/g) ?? []).map(Number);
  const [year, [first, second]] = [numbers.find((it) => it > 999), numbers.filter((it) => it < 100)];
  if (first === undefined) {
    const named = numberOf(weekdays(), text);
    return named === undefined ? dayAfter(from, words.tomorrow.includes(text.toLowerCase()) ? 1 : 0) : next(named, from);
  }
  const [month, day] =
    second === undefined ? [numberOf(months(), text)! + 1, first]
    : numbers[0] === year || (isMonthFirst() && first <= 12) || second > 12 ? [first, second] : [second, first];
  const found = coming(month, day, year ? `${year}-01-01` : from);
  return isDay(found) ? found : undefined;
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
  const isWholeDays = said.start === undefined && (said.isAllDay || said.day !== undefined || form.isWholeDays);
  const startTime = said.start ?? form.startTime;
  const hour = unwall(wall(`${startDay}T${startTime}`) + DAY / 24);
  let [endDay, endTime] = said.end === undefined ? [hour.slice(0, 10), hour.slice(11, 16)] : [startDay, said.end];
  if (endDay === startDay && endTime < startTime) endDay = dayAfter(startDay);
  if (isWholeDays) endDay = startDay;
  if (said.lastDay && said.lastDay > startDay) endDay = said.lastDay;
  const repeat = { ...form.repeat, ...said.repeat };
  const zone = said.zone ?? form.zone;
  return inZone({ ...form, title: said.title, isWholeDays, startDay, startTime, endDay, endTime, repeat, zone, calendar: said.calendar ?? form.calendar }, zone, readersZone);
}
