<!-- One day, week or month. Those before and after the one that is shown are drawn ahead, out of sight: to lay out a hundred
events takes a phone a quarter of a second, to bring them to the front a fraction of that. -->
<script lang="ts">
  import { untrack } from 'svelte';
  import { notices } from '../lib/notices.svelte';
  import { printing } from '../lib/printing.svelte';
  import { t } from '../lib/texts';
  import Agenda from './Agenda.svelte';
  import { drafts } from './drafts.svelte';
  import { edits } from './edits.svelte';
  import { isPart } from './effective';
  import { days as daysBetween, withExpected, type Actions } from './entries';
  import { filter } from './filter.svelte';
  import Hours from './Hours.svelte';
  import Month from './Month.svelte';
  import { daysOf, type View } from './periods';
  import { readSchedule } from './schedule.svelte';

  let { view, first, isShown, actions }: { view: View; first: string; isShown: boolean; actions: Actions } = $props();

  const range = untrack(() => daysOf(view, first));
  const days = daysBetween(range.from, range.to);
  export const schedule = readSchedule(() => range, () => filter.isMine, () => isShown);

  /** What the node hasn't told of yet. Null, not empty: so nothing is drawn anew when this comes to the front. */
  const expected = $derived.by(() => {
    // An event is added before it is edited.
    const all = isShown ? [...drafts.expected(schedule.askedAt), ...edits.expected(schedule.askedAt)] : [];
    return all.length > 0 ? all : null;
  });
  const entries = $derived(withExpected(schedule.entries.filter((entry) => filter.passes(entry)), expected ?? []));
  /** Without an event of the user's own, the calendar would look as if nothing took place at all. */
  const looksEmpty = $derived(filter.isMine && schedule.isKnown && schedule.entries.every(({ occurrence }) => isPart(occurrence.uid)));

  let sheet: HTMLElement;
  // Browsers lay out what is out of sight only if somebody asks for its size.
  $effect(() => {
    void entries;
    if (!untrack(() => isShown)) void sheet.lastElementChild?.clientHeight;
  });

  /** What is changed in view is read out. */
  let spoken = $state('');
  let etags: Map<string, string> | null = null;
  $effect(() => {
    const now = schedule.entries;
    untrack(() => {
      const changed = now.filter((it) => etags && etags.get(it.id) !== it.occurrence.etag).map((it) => it.title);
      // A notice tells of the reader's own.
      if (isShown && changed.length > 0 && notices.all.length === 0) spoken = `${t.calendar.changed}: ${[...new Set(changed)].slice(0, 3).join(', ')}`;
      if (schedule.isKnown) etags = new Map(now.map((it) => [it.id, it.occurrence.etag]));
    });
  });
  $effect(() => {
    if (!isShown) spoken = '';
  });
</script>

<div class={['period', { ahead: !isShown }]} aria-busy={!schedule.isKnown && !schedule.problem} bind:this={sheet}>
  <p class="hidden" aria-live="polite">{spoken}</p>
  {#if schedule.problem || schedule.isCut}<p class="problem" role="alert">{schedule.problem ?? t.calendar.tooMany}</p>{/if}
  {#if looksEmpty}
    <p class="only-mine screen">{t.calendar.onlyMine} <button type="button" class="plain action" onclick={() => (filter.isMine = false)}>{t.calendar.showEveryone}</button></p>
  {/if}
  {#if view === 'month'}
    <Month {days} month={first.slice(0, 7)} {entries} flags={schedule.flags} {actions} />
  {:else if view === 'list'}
    <div class="scroll-list">
      <Agenda {days} {entries} flags={schedule.flags} open={actions.open} />
      {#if schedule.isKnown && entries.length + schedule.flags.length === 0}<p class="empty">{t.calendar.noEvents}</p>{/if}
    </div>
  {:else}
    <Hours {days} {entries} flags={schedule.flags} {isShown} {actions} />
  {/if}
  <!-- A grid cuts off titles and crowded days, so a printout also lists every event. -->
  {#if printing.isActive && isShown && view !== 'list'}<div class="printed"><Agenda {days} {entries} flags={schedule.flags} open={actions.open} /></div>{/if}
</div>
