<!-- Which room: each says whether it is free before anybody saves, and the free ones come first. -->
<script lang="ts">
  import { segment, withQuery } from '../lib/api';
  import { readBookings } from '../lib/bookings';
  import { directory } from '../lib/directory.svelte';
  import { reading } from '../lib/read.svelte';
  import { dayZone, roomLabel } from '../lib/rooms';
  import { t } from '../lib/texts';
  import { atDay, atHour, dayAfter, isDay, localAt, readersZone, rezoned, unwall, wall } from '../lib/time';
  import type { Booking, CalendarEvent, Resource } from '../lib/types';
  import { inZone, type Form } from './form';
  import { around, clashesOf, gapsOf, hoursOf, rangeOf, truthOf } from './free';
  import type { Span } from './moving';
  import { daysOfSeries } from './recurrence';
  import RoomOptions from './RoomOptions.svelte';

  interface Props {
    room: string;
    uid?: string | undefined;
    /** Null while it has no times. */
    span: Span | null;
    /** Whether one of a series is open. */
    isOne?: boolean;
    /** The form, if the room is for all later dates of a series too. */
    series?: Form | undefined;
    /** The stored series, whose skipped and moved dates need no room at their usual time. */
    master?: CalendarEvent | undefined;
    pick?: (day: string, time: string) => void;
  }
  let { room = $bindable(), uid, span, isOne = false, series, master, pick }: Props = $props();
  const id = $props.id();

  const range = $derived(span && around(span));
  const rooms = reading(() => range && withQuery('/v1/resources', range), (it: { resources: Resource[] }) => it.resources);
  const bookings = readBookings(() => range);
  const choices = $derived(rooms.value ?? directory.rooms);
  const truths = $derived(Object.fromEntries(span ? (rooms.value ?? []).map((it) => [it.id, truthOf(it, bookings.value ?? [], span, uid, master)]) : []));
  const chosen = $derived(choices.filter((it) => it.id === room).map((it) => ({ name: roomLabel(it), truth: truths[it.id] }))[0]);
  const zone = $derived(dayZone(choices.find(({ id }) => id === room), master));

  /** The node lists a room's free times for a year at most. */
  const CHECKED_DAYS = 360;
  const LISTED_MAX = 5;
  const laterDates = $derived.by(() => {
    if (!series || !span || room === '') return [];
    const { startDay, startTime } = inZone(series, readersZone, series.zone);
    const [length, time] = [wall(span.end) - wall(span.start), span.isWholeDays ? '00:00' : startTime];
    const starts = (isDay(startDay) ? daysOfSeries(series.repeat, startDay, CHECKED_DAYS) : []).filter((day) => day > startDay).map((day) => `${day}T${time}:00`);
    const usual = starts.filter((start) => !master?.recurrenceOverrides?.[start]?.excluded && !master?.recurrenceOverrides?.[start]?.start);
    return usual.map((start) => (span.isWholeDays ? start : rezoned(start, series.zone, readersZone))).map((start) => ({ start, end: unwall(wall(start) + length) }));
  });
  const year = $derived(laterDates.length > 0 && span && rangeOf(`${span.start.slice(0, 10)}T00:00:00`, `${dayAfter(span.start, CHECKED_DAYS + 5)}T00:00:00`));
  const free = reading(() => year && withQuery(`/v1/resources/${segment(room)}/free`, year), (answer: Pick<Resource, 'free'> & { resource: string }) => answer);
  const own = reading(() => year && uid && withQuery('/v1/bookings', { uid, resource: room }), (page: { bookings: Booking[] }) => page.bookings);
  const clashes = $derived.by(() => {
    if (free.value?.resource !== room || (uid && !own.value)) return [];
    const held = (own.value ?? []).filter(({ state, resource }) => (state === 'settled' || state === 'tentative') && resource === room).map(({ start, end }) => ({ start: localAt(start), end: localAt(end) }));
    const isWholeDays = span?.isWholeDays ?? false;
    const wanted = laterDates.map((date) => hoursOf({ ...date, isWholeDays }, zone));
    return clashesOf(wanted, [...gapsOf(free.value), ...held]).map(({ start }) => atDay(isWholeDays ? rezoned(start, readersZone, zone) : start));
  });
</script>

<div class="pair">
  <label for="{id}-room">{t.event.room}</label>
  <select id="{id}-room" bind:value={room}>
    <RoomOptions rooms={choices} chosen={room} {truths} />
  </select>
</div>
{#if chosen?.truth && !chosen.truth.isFree}
  {const next = $derived(chosen.truth.next)}
  <p class="note warn" role="status">
    {chosen.name}: {chosen.truth.taken}
    {#if next && pick}<button type="button" class="small" onclick={() => pick(next.slice(0, 10), next.slice(11, 16))}>{t.event.freeFrom(next.slice(0, 10) === span?.start.slice(0, 10) ? atHour(next) : `${atDay(next)} ${atHour(next)}`)}</button>{/if}
  </p>
{/if}
{#if chosen && clashes.length > 0}
  <p class="note warn" role="status">{t.review.clashes(chosen.name, clashes.slice(0, LISTED_MAX).join('; ') + (clashes.length > LISTED_MAX ? ` (${t.calendar.more(clashes.length - LISTED_MAX)})` : ''))}</p>
{:else if chosen?.truth?.isFree || isOne}
  <p class="below quiet">{[chosen?.truth?.isFree && chosen.truth.text, series?.repeat.frequency === 'other' && t.review.onlyThisDate, isOne && t.event.roomOfOne].filter(Boolean).join(' · ')}</p>
{/if}
{#if chosen && span?.isWholeDays && zone !== readersZone}
  <p class="below quiet">{t.event.roomDay(zone)}</p>
{/if}
