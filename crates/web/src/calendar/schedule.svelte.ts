// All that takes place on some days: events with their rooms, and policy dates.

import type { PolicySpan, PolicySpanList } from '../lib/answers';
import { get, withQuery } from '../lib/api';
import { readBookings } from '../lib/bookings';
import type { Change } from '../lib/live.svelte';
import { reading } from '../lib/read.svelte';
import { dayAfter, readersZone } from '../lib/time';
import type { Agenda } from '../lib/types';
import { uniqueBy } from '../lib/unique';
import { entriesOf, occurrencesOf } from './entries';
import { compareFlags, entryFlag, isPolicyDate, proposalFlags, signOffFlag, spanFlags } from './flags';
import { rangeOf } from './free';

const OCCURRENCES_MAX = 10_000;
const SPANS_MAX = 10_000;
/** Most periods need only the first page. */
const FIRST_PAGE = 100;
const LATER_PAGE = 1000;
/** The node lists no more than this. */
const SIGN_OFFS_MAX = 1000;
const NONE: never[] = [];

/** Reads in a component. What isn't shown doesn't follow others' changes: it is read `again` when it is. */
export function readSchedule(days: () => { from: string; to: string }, isMine: () => boolean, isShown = () => true) {
  const local = () => ({ from: `${days().from}T00:00:00`, to: `${days().to}T00:00:00`, zone: readersZone });
  const matters = ({ entries }: Change) => entries > 0 && isShown();
  const agenda = reading(() => withQuery('/v1/events', { expand: 'true', version: 'effective', mine: isMine() ? 'true' : undefined, ...local(), limit: OCCURRENCES_MAX }), (it: Agenda) => it, matters);
  const bookings = readBookings(() => ({ ...rangeOf(local().from, local().to), here: 'true' }), matters);
  // To learn that there are none draws nothing anew.
  const booked = $derived(bookings.value?.length ? bookings.value : NONE);
  const all = $derived(agenda.value ? uniqueBy(entriesOf(occurrencesOf(agenda.value), booked), 'id') : NONE);
  const entries = $derived(all.filter((entry) => !isPolicyDate(entry)));

  const isInRange = (day: string | null) => day !== null && day >= days().from && day < days().to;
  const hasFlag = ({ from, until }: PolicySpan) => isInRange(from) || isInRange(until);

  /** The node lists the spans with a flag first, so the pages after those are not needed. `next` remains if flags may be missing. */
  async function fetchSpans(path: string, signal: AbortSignal): Promise<string> {
    const list = await get<PolicySpanList>(`${path}&limit=${FIRST_PAGE}`, signal);
    const mayLackFlags = () => list.next !== undefined && hasFlag(list.spans.at(-1)!);
    while (mayLackFlags() && list.spans.length < SPANS_MAX) {
      const page = await get<PolicySpanList>(`${path}&limit=${LATER_PAGE}&after=${encodeURIComponent(list.next!)}`, signal);
      list.spans.push(...page.spans);
      list.next = page.next;
    }
    return JSON.stringify({ ...list, next: mayLackFlags() ? list.next : undefined });
  }

  const spans = reading(() => withQuery('/v1/policy-spans', { from: days().from, to: dayAfter(days().to, -1) }), (list: PolicySpanList) => list, matters, undefined, fetchSpans);
  const signOffs = $derived(spans.value?.sign_offs ?? NONE);
  const flags = $derived.by(() => {
    const found = [
      ...signOffs.map(signOffFlag),
      ...(spans.value?.spans ?? NONE).flatMap(spanFlags),
      ...(agenda.value?.events ?? NONE).flatMap(proposalFlags),
      ...all.filter(isPolicyDate).map(entryFlag),
    ];
    return found.length === 0 ? NONE : found.filter(({ day }) => isInRange(day)).sort(compareFlags);
  });

  return {
    get entries() { return entries; },
    get flags() { return flags; },
    get isKnown() { return agenda.value !== undefined && spans.value !== undefined; },
    get isCut() { return agenda.value?.more === true || spans.value?.next !== undefined || signOffs.length >= SIGN_OFFS_MAX; },
    get problem() { return agenda.problem ?? bookings.problem ?? spans.problem; },
    /** What was written before this moment (`performance.now()`) is in it. */
    get askedAt() { return Math.min(agenda.askedAt, bookings.askedAt); },
    again: () => [agenda, bookings, spans].forEach((it) => it.soon()),
  };
}

export type Schedule = ReturnType<typeof readSchedule>;
