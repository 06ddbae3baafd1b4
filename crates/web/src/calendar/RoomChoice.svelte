<!-- Which room: each says whether it is free before anybody saves, and the free ones come first. -->
<script lang="ts">
  import { withQuery } from '../lib/api';
  import { readBookings } from '../lib/bookings';
  import { directory } from '../lib/directory.svelte';
  import { reading } from '../lib/read.svelte';
  import { t } from '../lib/texts';
  import { atDay, atHour } from '../lib/time';
  import type { Resource } from '../lib/types';
  import { around, truthOf } from './free';
  import type { Span } from './moving';

  interface Props {
    room: string;
    uid?: string | undefined;
    /** Null while it has no times. */
    span: Span | null;
    /** Whether one of a series is open. */
    isOne: boolean;
    pick: (day: string, time: string) => void;
  }
  let { room = $bindable(), uid, span, isOne, pick }: Props = $props();
  const id = $props.id();

  const range = $derived(span && around(span));
  const rooms = reading(() => range && withQuery('/v1/resources', range), (it: { resources: Resource[] }) => it.resources);
  const bookings = readBookings(() => range);
  const choices = $derived(
    (rooms.value ?? directory.rooms)
      .map((it) => ({ it, truth: span && rooms.value ? truthOf(it, bookings.value ?? [], span, uid) : null }))
      .sort((a, b) => Number(b.truth?.isFree ?? 0) - Number(a.truth?.isFree ?? 0) || a.it.name.localeCompare(b.it.name)),
  );
  const chosen = $derived(choices.find(({ it }) => it.id === room));
</script>

<div class="pair">
  <label for="{id}-room">{t.event.room}</label>
  <select id="{id}-room" bind:value={room}>
    <option value="">{t.event.noRoom}</option>
    {#each choices as { it, truth } (it.id)}<option value={it.id}>{it.name}{truth && it.id !== room ? ` — ${truth.text}` : ''}</option>{/each}
  </select>
</div>
{#if chosen?.truth && !chosen.truth.isFree}
  {@const next = chosen.truth.next}
  <p class="note warn" role="status">
    {chosen.it.name}: {chosen.truth.taken}
    {#if next}<button type="button" class="small" onclick={() => pick(next.slice(0, 10), next.slice(11, 16))}>{t.event.freeFrom(next.slice(0, 10) === span?.start.slice(0, 10) ? atHour(next) : `${atDay(next)} ${atHour(next)}`)}</button>{/if}
  </p>
{/if}
{#if chosen?.truth?.isFree || isOne}
  <p class="below quiet">{[chosen?.truth?.isFree && chosen.truth.text, isOne && t.event.roomOfOne].filter(Boolean).join(' · ')}</p>
{/if}
