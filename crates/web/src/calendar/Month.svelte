<!-- A month: of each day as much as there is room for, and how much more there is. -->
<script lang="ts">
  import { directory } from '../lib/directory.svelte';
  import { printing } from '../lib/printing.svelte';
  import { atDay, atHour, format, localNow, wall } from '../lib/time';
  import { acrossDays } from './across.svelte';
  import { shownTitle, told, wholeDay, type Actions, type Entry } from './entries';
  import FlagLink from './FlagLink.svelte';
  import type { Flag } from './flags';
  import { layOutRow } from './lanes';
  import Marks from './Marks.svelte';
  import More from './More.svelte';

  interface Props {
    /** Whole weeks. */
    days: string[];
    /** Such as `2026-12`. */
    month: string;
    entries: Entry[];
    flags: Flag[];
    actions: Actions;
  }
  let { days, month, entries, flags, actions }: Props = $props();
  const { add, showDay } = $derived(actions);

  const ROW = 24;
  const HEAD = 28;
  let height = $state(600);
  const weeks = $derived(Array.from({ length: days.length / 7 }, (_, week) => days.slice(7 * week, 7 * week + 7)));
  /** How many lines a day has. */
  const lines = $derived(printing.isActive ? 3 : Math.max(3, Math.floor((height / weeks.length - HEAD) / ROW)));

  const weekday = format({ weekday: 'short' });
  const today = localNow().slice(0, 10);
  const isOther = (day: string) => day.slice(0, 7) !== month;

  const across = acrossDays(() => actions);
</script>

<svelte:window onpointermove={across.drag} onpointerup={across.drop} />

<div class="month">
  <div class="weekdays" aria-hidden="true">
    {#each weeks[0] ?? [] as day (day)}<span>{weekday.format(wall(day))}</span>{/each}
  </div>
  <div class="weeks" bind:clientHeight={height}>
    {#each weeks as week (week[0])}
      {const row = $derived(layOutRow(week, flags, entries, lines))}
      <div class="week">
        {#each week as day, column (day)}
          {const omitted = $derived(row.omitted[column])}
          <!-- svelte-ignore a11y_click_events_have_key_events, a11y_no_static_element_interactions -->
          <div
            class={['day', { other: isOther(day), today: day === today, over: across.isOver(day) }]}
            style:grid-column={column + 1} data-day={day} onpointerdown={(event) => across.begin(event, null)} onclick={() => add(wholeDay(day))}
          ></div>
          <button type="button" class={['number', { today: day === today, other: isOther(day) }]} style:grid-column={column + 1} aria-label={atDay(day)} onclick={() => showDay(day)}>
            {day.endsWith('-01') ? format({ month: 'short', day: 'numeric' }).format(wall(day)) : Number(day.slice(8))}
          </button>
          {#each row.flags[column]! as flag, line (line)}<FlagLink {flag} area="{line + 2} / {column + 1}" />{/each}
          {#each row.lanes.filter((it) => it.column === column) as { entry, span, line, goesOn } (entry.id)}
            {const start = $derived(entry.isWholeDays ? '' : atHour(entry.start).replace(/:00(?=\s[AP]M)/, ''))}
            {const label = $derived(told(entry, { before: start }))}
            <button
              type="button" class={['entry', { filled: entry.isWholeDays || span > 1, cancelled: entry.isCancelled, draft: !entry.occurrence, 'goes-on': goesOn }]} data-mark={entry.mark} data-response={entry.response} data-entry={entry.id} aria-label={label} title={label}
              style:grid-column="{column + 1} / span {span}" style:grid-row={line + 2} style:--colour={directory.colourOf(entry.calendar)}
              onpointerdown={(event) => across.begin(event, entry)} onclick={() => across.open(entry)}
            >
              {#if start}<time>{start}</time>{/if}
              <span class="what"><Marks {entry} />{shownTitle(entry)}</span>
            </button>
          {/each}
          {#if omitted}<More {day} {omitted} area="{omitted.line + 2} / {column + 1}" open={showDay} />{/if}
        {/each}
      </div>
    {/each}
  </div>
</div>
