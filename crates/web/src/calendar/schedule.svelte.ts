// All that takes place on some days: events with their rooms, and policies.

import type { PolicySpanList } from '../lib/answers';
import { withQuery } from '../lib/api';
import { readBookings } from '../lib/bookings';
import type { Change } from '../lib/live.svelte';
import { reading } from '../lib/read.svelte';
import { dayAfter, readersZone } from '../lib/time';
import type { Agenda } from '../lib/types';
import { uniqueBy } from '../lib/unique';
import { readMidnight } from '../policies/midnight';
import { entriesOf, occurrencesOf } from './entries';
import { flagsOf, policySpans, signOffFlags } from './flags';
import { rangeOf } from './free';

const OCCURRENCES_MAX = 10_000;
const SPANS_MAX = 100;
const NONE: never[] = [];

/** Reads in a component. What isn't shown doesn't follow others' changes: it is read `again` when it is. */
export function readSchedule(days: () => { from: string; to: string }, isMine: () => boolean, isShown = () => true) {
  const local = () => ({ from: `${days().from}T00:00:00`, to: `${days().to}T00:00:00`, zone: readersZone });
  const matters = ({ entries }: Change) => entries > 0 && isShown();
  const agenda = reading(() => withQuery('/v1/events', { expand: 'true', version: 'effective', mine: isMine() ? 'true' : undefined, ...local(), limit: OCCURRENCES_MAX }), (it: Agenda) => it, matters);
  const bookings = readBookings(() => rangeOf(local().from, local().to), matters);
  // To learn that there are none draws nothing anew.
  const booked = $derived(bookings.value?.length ? bookings.value : NONE);
  const entries = $derived(agenda.value ? uniqueBy(entriesOf(occurrencesOf(agenda.value), booked), 'id') : NONE);
  const spans = reading(() => withQuery('/v1/policy-spans', { from: days().from, to: dayAfter(days().to, -1), limit: SPANS_MAX }), (list: PolicySpanList) => list, matters);
  const listed = $derived(spans.value?.total ? spans.value.spans : NONE);
  const unlisted = $derived((spans.value?.total ?? 0) - listed.length);
  const lacksFlags = $derived(unlisted > 0 && listed.every(({ from, until }) => from >= days().from || (until !== null && until < days().to)));
  const policies = $derived(policySpans(listed, agenda.value?.events ?? NONE, lacksFlags));
  const signOffs = $derived(spans.value?.sign_offs ?? NONE);
  const midnightOf = readMidnight(() => policies.length > 0);
  const flags = $derived([...signOffFlags(signOffs), ...flagsOf(policies, midnightOf)]);
  return {
    get entries() { return entries; },
    get flags() { return flags; },
    get isKnown() { return agenda.value !== undefined; },
    get isCut() { return agenda.value?.more === true; },
    get problem() { return agenda.problem ?? bookings.problem ?? spans.problem; },
    /** What was written before this moment (`performance.now()`) is in it. */
    get askedAt() { return Math.min(agenda.askedAt, bookings.askedAt); },
    again: () => [agenda, bookings, spans].forEach((it) => it.soon()),
  };
}

export type Schedule = ReturnType<typeof readSchedule>;
