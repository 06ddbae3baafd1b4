<!-- Which room: each says whether it is free before anybody saves, and the free ones come first. -->
<script lang="ts">
  import { directory } from '../lib/directory.svelte';
  import { dayZone, roomLabel } from '../lib/rooms';
  import { t } from '../lib/texts';
  import { atDay, atHour, localNow, readersZone } from '../lib/time';
  import type { CalendarEvent } from '../lib/types';
  import { eventAt, readAvailability, seriesFrom, takenDays, truthOf } from './availability';
  import type { Form } from './form';
  import type { Span } from './moving';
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

  const choices = $derived(directory.rooms);
  const zone = $derived(dayZone(choices.find(({ id }) => id === room), master));
  const wanted = $derived(span && span.start <= span.end ? span : null);

  // The node examines only upcoming times.
  const upcoming = $derived(wanted && wanted.end > localNow() ? wanted : null);
  const ofDate = readAvailability(() => (upcoming && choices.length > 0 ? { event: eventAt(upcoming, master), uid } : null));
  const truths = $derived(Object.fromEntries(upcoming ? Object.entries(ofDate.value ?? {}).map(([id, answer]) => [id, truthOf(answer, upcoming)]) : []));
  const chosen = $derived(choices.filter((it) => it.id === room).map((it) => ({ name: roomLabel(it), truth: truths[it.id] }))[0]);

  const dates = $derived(wanted && series ? seriesFrom(wanted, series, master) : null);
  const ofSeries = readAvailability(() => (dates && room !== '' ? { event: dates, uid, resource: room } : null));
  /** Empty if no other date is taken than the open one, which has its own note. */
  const clashes = $derived.by(() => {
    const answer = dates && ofSeries.value?.[room];
    const noted = chosen?.truth?.isFree === false ? 1 : 0;
    return answer && answer.taken_count > noted ? takenDays(answer, span?.isWholeDays ? zone : readersZone) : '';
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
{#if chosen && clashes}
  <p class="note warn" role="status">{t.review.clashes(chosen.name, clashes)}</p>
{:else if chosen?.truth?.isFree || isOne}
  <p class="below quiet">{[chosen?.truth?.isFree && chosen.truth.text, series?.repeat.frequency === 'other' && !dates && t.review.onlyThisDate, isOne && t.event.roomOfOne].filter(Boolean).join(' · ')}</p>
{/if}
{#if chosen && span?.isWholeDays && zone !== readersZone}
  <p class="below quiet">{t.event.roomDay(zone)}</p>
{/if}
