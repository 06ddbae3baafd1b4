// A policy's recurring meeting: its stored form, and the form fields that edit it.

import { isObject } from '../lib/patch';
import { MINUTE, duration, isDay, readersZone } from '../lib/time';
import type { CalendarEvent, PolicyMeeting } from '../lib/types';
import { WEEKDAYS, formatRule, parseRule, weekdaysOf } from './rrule';
import { describeHours, describeRule, lengthOf, weekdayOn } from './schedule';

export const FREQUENCIES = ['DAILY', 'WEEKLY', 'MONTHLY', 'YEARLY'];
export const ORDINALS = ['1', '2', '3', '4', '-1'];
export const CUSTOM = 'custom';

export interface MeetingForm {
  title: string;
  time: string;
  zone: string;
  minutes: number;
  /** One of FREQUENCIES, or CUSTOM to keep `rule`. */
  frequency: string;
  interval: number;
  /** For weekly meetings. Empty means the weekday of the policy's first day. */
  days: string[];
  /** For monthly meetings: one of ORDINALS with `weekday`, or empty for the date of the policy's first day. */
  nth: string;
  weekday: string;
  /** A stored rule that the other fields cannot express. */
  rule: string;
  /** A resource ID, or empty. */
  room: string;
  except: string[];
}

export const isTime = (text: unknown): text is string => typeof text === 'string' && /^([01]\d|2[0-3]):[0-5]\d$/.test(text);

/** Release 0.1 stores any value here without validating it. */
export function meetingOf(content: CalendarEvent): PolicyMeeting | null {
  const meetings: unknown = content['fasti:policy']?.meetings;
  const meeting: unknown = Array.isArray(meetings) && meetings.length === 1 && meetings[0];
  if (!isObject(meeting)) return null;
  const { time, timeZone, duration, rule, title = '', except = [], room = { id: '' } } = meeting;
  const hasTexts = [timeZone, duration, rule, title, isObject(room) && room.id].every((value) => typeof value === 'string');
  return hasTexts && isTime(time) && Array.isArray(except) && except.every(isDay) ? (meeting as PolicyMeeting) : null;
}

export const roomOf = ({ room }: PolicyMeeting) => (typeof room === 'object' ? room : undefined);

export const describeMeeting = ({ rule, time, duration, timeZone }: PolicyMeeting, first: string): string =>
  describeRule(parseRule(rule), first, describeHours(time, duration, timeZone));

export const newMeeting = (first: string): MeetingForm => meetingForm({ time: '09:00', timeZone: readersZone, duration: 'PT1H', rule: 'FREQ=WEEKLY' }, first);

export function meetingForm(meeting: PolicyMeeting, first = ''): MeetingForm {
  const { FREQ = '', INTERVAL = '1', BYDAY, ...rest } = parseRule(meeting.rule);
  const days = weekdaysOf(BYDAY);
  if (FREQ === 'WEEKLY' && days.length === 0 && isDay(first)) days.push({ nth: '', day: weekdayOn(first) });
  const isWeekly = FREQ === 'WEEKLY' && days.every(({ nth }) => nth === '');
  const monthly = FREQ === 'MONTHLY' && days.length === 1 && ORDINALS.includes(days[0]!.nth) ? days[0] : undefined;
  const isSimple = FREQUENCIES.includes(FREQ) && Object.keys(rest).length === 0 && (days.length === 0 || isWeekly || monthly !== undefined);
  return {
    title: meeting.title ?? '',
    time: meeting.time,
    zone: meeting.timeZone,
    minutes: (lengthOf(meeting.duration) ?? 0) / MINUTE,
    frequency: isSimple ? FREQ : CUSTOM,
    interval: Number(INTERVAL),
    days: isWeekly ? days.map(({ day }) => day) : [],
    nth: monthly?.nth ?? '',
    weekday: monthly?.day ?? 'MO',
    rule: isSimple ? '' : meeting.rule,
    room: roomOf(meeting)?.id ?? '',
    except: [...(meeting.except ?? [])],
  };
}

export function storedMeeting({ title, time, zone, minutes, frequency, interval, days, nth, weekday, rule, room, except }: MeetingForm, first: string): PolicyMeeting {
  const weekly = WEEKDAYS.filter((day) => days.includes(day)).join() || weekdayOn(first);
  const BYDAY = frequency === 'WEEKLY' ? weekly : frequency === 'MONTHLY' && nth !== '' ? nth + weekday : '';
  return {
    time,
    timeZone: zone,
    duration: duration(minutes * MINUTE),
    rule: frequency === CUSTOM ? rule : formatRule({ FREQ: frequency, INTERVAL: interval > 1 ? String(interval) : '', BYDAY }),
    ...(title.trim() !== '' && { title: title.trim() }),
    ...(room !== '' && { room }),
    ...(except.length > 0 && { except: [...new Set(except)].sort() }),
  };
}
