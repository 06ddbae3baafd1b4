<!-- Policies' standings, amendments and deadlines over a quarter or a year, in the order in which they come up. -->
<script lang="ts">
  import type { StandingPeriod } from '../lib/answers';
  import { href } from '../lib/route.svelte';
  import { t } from './texts';
  import { DAY, atWall, format, wall } from '../lib/time';
  import { courseOf, keyDatesOf, runsOf } from './course';
  import type { Row } from './overview.svelte';
  import Pager from './Pager.svelte';
  import PolicyState from './PolicyState.svelte';
  import { standingOf } from './progress';
  import { standingWord } from './status';

  /** `reader` is the office whose standings are shown. Empty for the whole network. */
  let { rows, day, reader }: { rows: Row[]; day: string; reader: string } = $props();

  let months = $state(3);
  let offset = $state(0);
  const monthStart = (index: number) => Date.UTC(Number(day.slice(0, 4)), Number(day.slice(5, 7)) - 1 + offset + index, 1);
  const [from, to] = $derived([monthStart(0), monthStart(months)]);
  const percent = (time: number) => Math.min(Math.max((100 * (time - from)) / (to - from), 0), 100);
  const isInRange = (date: string) => wall(date) >= from && wall(date) < to;

  const MARKED = ['amendment', 'deadline', 'due'];

  function barOf({ from, until, standing }: StandingPeriod) {
    const left = percent(wall(from));
    const right = until ? percent(wall(until) + DAY) : 100;
    return { standing, left, width: right - left, days: t.policies.days(atWall(from, true), until ? atWall(until, true) : '') };
  }

  function lineOf(row: Row) {
    const own = courseOf(row, reader);
    const dates = own ? keyDatesOf(row, own).filter(({ date }) => isInRange(date)) : [];

    // A policy for other offices has a gray bar for the days on which it runs there.
    const course = own ?? courseOf(row, '');
    const runs = course ? runsOf(row, course) : [];
    const bars = runs.map((run) => barOf(own ? run : { ...run, standing: 'not_applicable' })).filter(({ width }) => width > 0);

    const next = dates.find(({ date }) => date >= day);
    return { row, dates, bars, order: next ? wall(next.date) : to + (dates.length > 0 ? 0 : 1) };
  }

  const lines = $derived(rows.map(lineOf).filter(({ dates, bars }) => dates.length + bars.length > 0).sort((a, b) => a.order - b.order));
</script>

<div class="bar">
  <div class="group screen">
    <button type="button" class="arrow" aria-label={t.overview.earlier} onclick={() => (offset -= months)}>‹</button>
    <button type="button" class="arrow" aria-label={t.overview.later} onclick={() => (offset += months)}>›</button>
  </div>
  <h2 aria-live="polite">{format({ month: 'short', year: 'numeric' }).formatRange(from, to - DAY)}</h2>
  <div class="group screen end" role="group" aria-label={t.policies.timeline}>
    <button type="button" aria-pressed={months === 3} onclick={() => (months = 3)}>{t.policies.quarter}</button>
    <button type="button" aria-pressed={months === 12} onclick={() => (months = 12)}>{t.policies.year}</button>
  </div>
</div>
{#if lines.length === 0}
  <p class="empty">{t.overview.noDates}</p>
{:else}
  <Pager items={lines}>
    {#snippet children(page)}
      <div class="timeline">
        <div class="line head" aria-hidden="true">
          <span></span>
          <div class="track">{#each Array.from({ length: months }, (_, index) => monthStart(index)) as time (time)}<span style:left="{percent(time)}%">{format({ month: months > 3 ? 'narrow' : 'long' }).format(time)}</span>{/each}</div>
        </div>
        <ul>
          {#each page as { row, dates, bars }, place (place)}
            {const standing = $derived(standingOf(row, reader))}
            <li class="line">
              <span class="name"><a href={href('policies', row.policy)}>{row.title}</a> <PolicyState policy={row} {standing} /></span>
              <div>
                <div class="track" style:--now="{isInRange(day) ? percent(wall(day)) : -10}%">
                  {#each bars as bar, index (index)}<span class="bar-of" data-standing={bar.standing} style:left="{bar.left}%" style:width="{bar.width}%" title="{standingWord(bar.standing)}: {bar.days}"></span>{/each}
                  {#each dates.filter(({ kind }) => MARKED.includes(kind)) as { name, date, kind }, index (index)}<span class="marker {kind}" style:left="{percent(wall(date))}%" title="{name}: {atWall(date, true)}"></span>{/each}
                </div>
                <p class="dates quiet">{#each dates as { name, date, kind }, index (index)}<span>{#if MARKED.includes(kind)}<span class="marker {kind}"></span>{/if}{name}: {atWall(date, true)}</span>{/each}</p>
              </div>
            </li>
          {/each}
        </ul>
      </div>
    {/snippet}
  </Pager>
{/if}
