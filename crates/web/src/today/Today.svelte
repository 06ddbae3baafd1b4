<!-- Everyone's first screen: their duties and requests, their next events, the policies and policy dates of their office, and the news. -->
<script lang="ts">
  import { onMount, untrack } from 'svelte';
  import AgendaList from '../calendar/Agenda.svelte';
  import { parentOf } from '../calendar/effective';
  import { addressOf, type Entry } from '../calendar/entries';
  import { filter } from '../calendar/filter.svelte';
  import { readSchedule } from '../calendar/schedule.svelte';
  import LazyCard from '../conflicts/LazyCard.svelte';
  import Overruled from '../conflicts/Overruled.svelte';
  import { directory } from '../lib/directory.svelte';
  import { route } from '../lib/route.svelte';
  import { login } from '../lib/session.svelte';
  import { t } from '../lib/texts';
  import { atMoment, dayAfter, format, localNow, wall } from '../lib/time';
  import type { Conflict } from '../lib/types';
  import InForce from './InForce.svelte';
  import type { Need } from './needs';
  import OwnRequests from './OwnRequests.svelte';
  import PolicyDates from './PolicyDates.svelte';
  import { readNews } from './since';
  import type { Waiting } from './waiting.svelte';

  let { waiting }: { waiting: Waiting } = $props();

  /** How far ahead policy dates are listed. Events are listed only for today and tomorrow. */
  const AHEAD_DAYS = 30;

  let now = $state(localNow());
  onMount(() => {
    const timer = setInterval(() => (now = localNow()), 60_000);
    return () => clearInterval(timer);
  });
  const today = $derived(now.slice(0, 10));
  const days = $derived([today, dayAfter(today)]);
  const schedule = readSchedule(() => ({ from: today, to: dayAfter(today, AHEAD_DAYS + 1) }), () => login.hasCalendar);
  const isSoon = ({ start, end }: Entry) => end > now && start < dayAfter(today, days.length);
  const next = $derived(schedule.entries.filter((it) => isSoon(it) && filter.passes(it) && !it.isCancelled && it.response !== 'declined'));

  const news = readNews(() => !login.isUser || (waiting.mine.agenda.askedAt > 0 && Boolean(directory.me)), (uid) => !login.isUser || uid.startsWith('policy-') || waiting.mine.has(uid));
  /** A cached list belongs to an earlier visit. */
  const happened = $derived((news.askedAt > 0 && news.value?.all) || []);
  // An invitation becomes relevant only once the user's agenda has it.
  $effect(() => {
    if (waiting.mine.agenda.value) untrack(() => news.soon());
  });

  function open({ occurrence }: Entry) {
    const policy = occurrence && parentOf(occurrence.master);
    if (policy) route.go('policies', policy);
    else if (occurrence) route.go('calendar', 'day', occurrence.start.slice(0, 10), ...addressOf(occurrence));
  }
  let heading: HTMLElement;
  const call = (day: string) => ({ [today]: t.today.today, [dayAfter(today)]: t.today.tomorrow })[day];
</script>

{#snippet card(conflict: Conflict)}<LazyCard {conflict} resolved={() => heading?.focus()} />{/snippet}

{#snippet cards(first: Conflict, laterDates: Conflict[] = [])}
  {@render card(first)}
  {#if laterDates.length > 0}
    <details open={laterDates.some(({ id }) => id === route.parts[1]) || undefined}>
      <summary>{first.title}: {t.needs.moreDates(laterDates.length)}</summary>
      {#each laterDates as conflict (conflict.id)}{@render card(conflict)}{/each}
    </details>
  {/if}
{/snippet}

{#snippet task(need: Need)}
  {const isPressing = $derived(need.isUrgent || need === waiting.needs[0])}
  {const isLinked = $derived(need.id === route.parts[1])}
  <article class={['need', { urgent: need.isUrgent, linked: isLinked }]} {@attach (card) => void (isLinked && card.scrollIntoView({ block: 'center' }))} aria-label={need.title}>
    <p>{need.text} {#if need.href}<a href={need.href}>{t.frame.show}</a>{/if}</p>
    <Overruled values={need.overruled} />
    {#if need.quote}<blockquote>{need.quote}</blockquote>{/if}
    <div class="buttons">
      {#each need.choices as choice, place (place)}
        {#if choice.href}<a class={['button', { primary: isPressing && place === 0 }]} href={choice.href}>{choice.label}</a>
        {:else}<button type="button" class={{ primary: isPressing && place === 0 }} onclick={() => (heading.focus(), choice.run?.())}>{choice.label}</button>{/if}
      {/each}
    </div>
  </article>
{/snippet}

<div class="morning">
  <header>
    <h1>{format({ weekday: 'long', day: 'numeric', month: 'long' }).format(wall(today))}</h1>
  </header>
  <div>
    <section class="needs" aria-labelledby="needs">
      <h2 id="needs" tabindex="-1" bind:this={heading}>{t.today.needsYou}</h2>
      {#if waiting.problem}<p class="problem" role="alert">{waiting.problem}</p>{/if}
      {#each waiting.needs as need (need.id)}{#if need.conflict}{@render cards(need.conflict, need.laterDates)}{:else}{@render task(need)}{/if}{/each}
      {#if waiting.isCut}<p class="quiet">{t.calendar.incomplete}</p>{/if}
      {#if waiting.isKnown && !waiting.problem && waiting.needs.length === 0}<p class="empty">{t.today.nothing}</p>{/if}
      {#if login.isOperator && waiting.others.length > 0}
        <details>
          <summary>{t.today.waitForOthers(waiting.others.length)}</summary>
          {#each waiting.others as { conflict, laterDates } (conflict.id)}{@render cards(conflict, laterDates)}{/each}
        </details>
      {/if}
      {#if 'Notification' in window}
        <label class="check quiet"><input type="checkbox" checked={waiting.notifies} onchange={() => waiting.toggle()} /> {t.today.notify}</label>
      {/if}
    </section>
    <OwnRequests />
  </div>
  <div>
    <section class="next" aria-labelledby="next">
      <h2 id="next">{t.today.next}</h2>
      <AgendaList {days} entries={next} {open} {call} />
      {#if schedule.isKnown && next.length === 0}<p class="empty">{t.today.free}</p>{/if}
    </section>
  </div>
  <div class="of-office">
    {#if schedule.problem}<p class="problem" role="alert">{schedule.problem}</p>{/if}
    {#if schedule.isCut}<p class="note">{t.calendar.incomplete}</p>{/if}
    <PolicyDates {schedule} days={AHEAD_DAYS} {call} />
    <InForce {now} />
  </div>
  <div>
    {#if happened.length > 0}
      <section class="since" aria-labelledby="since">
        <h2 id="since">{t.today.since}</h2>
        <ul>
          {#each happened as it, index (index)}
            <li><a href={it.href}>{it.text}</a> <time class="quiet">{atMoment(it.time)}</time></li>
          {/each}
        </ul>
        {#if news.value?.isCut}<p class="quiet">{t.calendar.incomplete}</p>{/if}
      </section>
    {/if}
  </div>
</div>
