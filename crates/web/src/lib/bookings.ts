// Reads all bookings in a range, however many pages they fill.

import { withQuery } from './api';
import type { Change } from './live.svelte';
import { onePage, reading, type Fetch, type Read } from './read.svelte';
import type { Booking } from './types';

interface Page {
  bookings: Booking[];
  next?: string;
}

const allPages: Fetch = async (path, signal) => {
  const first = await onePage(path, signal);
  let { bookings, next } = JSON.parse(first) as Page;
  if (next === undefined) return first;
  while (next !== undefined) {
    const page = JSON.parse(await onePage(`${path}&after=${encodeURIComponent(next)}`, signal)) as Page;
    [bookings, next] = [bookings.concat(page.bookings), page.next];
  }
  return JSON.stringify({ bookings });
};

/** Call in a component. Without a range, nothing is read. `here` omits the rooms in which only other offices meet. */
export function readBookings(range: () => { from: string; to: string; here?: 'true' } | null | undefined | false, matters?: (change: Change) => boolean): Read<Booking[]> {
  const path = (): string | false => {
    const days = range();
    return !!days && withQuery('/v1/bookings', days);
  };
  return reading(path, (page: Page) => page.bookings, matters, undefined, allPages);
}
