// A policy's first and last day. The calendar needs only this, so it is apart from the code that loads on demand.

import { isDay } from '../lib/time';
import type { CalendarEvent } from '../lib/types';

/** Each is empty if it is missing or malformed. */
export function datesOf(content: CalendarEvent): { start: string; end: string } {
  const { start, end } = content['fasti:policy'] ?? {};
  return isDay(start) ? { start, end: isDay(end) ? end : '' } : { start: '', end: '' };
}
