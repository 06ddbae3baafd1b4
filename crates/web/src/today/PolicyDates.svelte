<!-- The coming policy dates at the reader's office. A long list shows its first ones until the user asks for the rest. -->
<script lang="ts">
  import { tick } from 'svelte';
  import FlagLink from '../calendar/FlagLink.svelte';
  import type { Schedule } from '../calendar/schedule.svelte';
  import { printing } from '../lib/printing.svelte';
  import { t } from '../lib/texts';
  import { atDay } from '../lib/time';

  /** `days` is the schedule's length. `call` names a day that has a word of its own. */
  let { schedule, days, call }: { schedule: Schedule; days: number; call: (day: string) => string | undefined } = $props();

  const SHOWN = 8;
  let showsAll = $state(false);
  const flags = $derived(schedule.flags.filter(({ kind }) => kind !== 'signed'));
  const shown = $derived(showsAll || printing.isActive ? flags : flags.slice(0, SHOWN));
  let section: HTMLElement;

  /** The button goes away, so the first of the added dates takes the focus. */
  async function showAll() {
    showsAll = true;
    await tick();
    section.querySelectorAll('a')[SHOWN]?.focus();
  }
</script>

<section class="policy-dates" aria-labelledby="policy-dates" bind:this={section}>
  <h2 id="policy-dates">{t.today.policyDates}</h2>
  {#if flags.length > 0}
    <ul class="policy-links">
      {#each shown as flag, index (index)}
        <li><time datetime={flag.day}>{call(flag.day) ?? atDay(flag.day)}</time> <FlagLink {flag} /></li>
      {/each}
    </ul>
    {#if shown.length < flags.length}<button type="button" class="plain more" onclick={showAll}>{t.calendar.more(flags.length - shown.length)}</button>{/if}
  {:else if schedule.isKnown}
    <p class="empty">{t.today.noPolicyDates(days)}</p>
  {/if}
</section>
