<!-- Finds one policy or event by its words. -->
<script module lang="ts">
  export interface Chosen {
    uid: string;
    title: string;
  }
</script>

<script lang="ts">
  import { parentOf } from '../calendar/effective';
  import { withQuery } from '../lib/api';
  import { reading } from '../lib/read.svelte';
  import { atWall } from '../lib/time';
  import type { CalendarEvent } from '../lib/types';
  import { t } from './texts';

  let { chosen = $bindable() }: { chosen: Chosen | null } = $props();
  const id = $props.id();
  const SHOWN_MAX = 20;

  interface Results {
    events: { uid: string; event: CalendarEvent }[];
    next?: string;
  }

  let words = $state('');
  const results = reading(() => words.trim() && withQuery('/v1/search', { words: words.trim(), version: 'working', limit: SHOWN_MAX }), (answer: Results) => answer, () => false);
  /** A hold on a policy covers its meetings and deadlines. */
  const found = $derived(words.trim() ? results.value?.events.filter(({ event }) => parentOf(event) === undefined) : undefined);

  const factsOf = (event: CalendarEvent) => [event['fasti:policy'] && `${t.report.policy} ${event['fasti:policy'].id}`, event.start && atWall(event.start, true)];
</script>

<label for={id}>{t.holds.find}</label>
<input {id} type="search" required bind:value={words} oninput={() => (chosen = null)} autocomplete="off" />
{#if results.problem}<p class="problem" role="alert">{results.problem}</p>{/if}
<p class="quiet" role="status">{found?.length === 0 ? t.search.none : found && results.value?.next ? t.holds.narrow : ''}</p>
{#if found?.length}
  <div role="radiogroup" aria-label={t.holds.one}>
    {#each found as { uid, event } (uid)}
      {const title = $derived(event.title || t.retention.untitled)}
      <label><input type="radio" name={id} required checked={chosen?.uid === uid} onchange={() => (chosen = { uid, title })} /> {title} <span class="quiet">{factsOf(event).filter(Boolean).join(' · ')}</span></label>
    {/each}
  </div>
{/if}
