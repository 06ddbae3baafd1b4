<!-- A week or a day by its hours. What is dragged, resized and marked ends in `move` and `add`. -->
<script module lang="ts">
  /** Pixels of an hour: what takes a quarter of one can be read. */
  const HOUR = 64;
  /** All weeks show the same hours: at first the morning, with all of its first hour's name. */
  let scrolled = 7 * HOUR - 10;
</script>

<script lang="ts">
  import { onMount } from 'svelte';
  import { MediaQuery } from 'svelte/reactivity';
  import { directory } from '../lib/directory.svelte';
  import { login } from '../lib/session.svelte';
  import { t } from '../lib/texts';
  import { DAY, MINUTE, atHour, atHours, format, hourName, localNow, readersZone, unwall, wall } from '../lib/time';
  import { zoneName } from '../policies/schedule';
  import { acrossDays } from './across.svelte';
  import { drafts } from './drafts.svelte';
  import { edits } from './edits.svelte';
  import { isDraggable, shownTitle, told, whereOf, wholeDay, type Actions, type Entry } from './entries';
  import FlagLink from './FlagLink.svelte';
  import type { Flag } from './flags';
  import { layOutRow } from './lanes';
  import Marks from './Marks.svelte';
  import More from './More.svelte';
  import type { Span } from './moving';

  let { days, entries, flags, isShown, actions }: { days: string[]; entries: Entry[]; flags: Flag[]; isShown: boolean; actions: Actions } = $props();
  const { open, add, move, showDay, showList } = $derived(actions);

  /** The lower edge of an event, by which it is made longer. */
  const EDGE = 6;
  /** The lines above a week's hours. A single day has as many as it needs. */
  const WEEK_LINES = 5;
  /** The most simultaneous events in a day. With more, each would be too narrow to select. */
  const COLUMNS_MAX = { week: { phone: 3, desktop: 8 }, day: { phone: 8, desktop: 24 } };
  const STEP = 15 * MINUTE;
  const SHORT = 45 * MINUTE;
  /** As far as a hand trembles. */
  const STILL = 4;
  const hours = Array.from({ length: 24 }, (_, hour) => hour);
  const px = (milliseconds: number) => (milliseconds / (60 * MINUTE)) * HOUR;

  let now = $state(localNow());
  let body: HTMLElement;
  let top = 0;
  $effect(() => {
    if ((isShown || top === 0) && top !== scrolled) body.scrollTop = top = scrolled;
  });
  // What is opened or typed comes into sight.
  const form = $derived(isShown ? (drafts.understood ?? edits.open?.before ?? drafts.open) : null);
  const wanted = $derived(form && !form.isWholeDays ? px(wall(`1970-01-01T${form.startTime}`)) : null);
  $effect(() => {
    if (wanted !== null && (wanted < top - HOUR / 2 || wanted > top + body.clientHeight - HOUR / 4)) body.scrollTop = wanted - 2 * HOUR;
  });
  onMount(() => {
    const timer = setInterval(() => (now = localNow()), MINUTE);
    return () => clearInterval(timer);
  });

  /** What is being dragged: an entry, its end, or a new one. */
  let dragged = $state<{ entry: Entry | null; isEnd: boolean; x: number; y: number; from: Span; to: Span; isMoving: boolean } | null>(null);
  /** From the drop until it is shown there. */
  let dropped = $state.raw<{ id: string; span: Span } | null>(null);
  const placed = (entry: Entry): Entry => {
    if (dragged?.isMoving && dragged.entry?.id === entry.id) return { ...entry, ...dragged.to };
    return dropped?.id === entry.id ? { ...entry, ...dropped.span } : entry;
  };

  const isLong = (it: Entry) => it.isWholeDays || wall(it.end) - wall(it.start) >= DAY;
  const isWeek = $derived(days.length > 1);
  const isPhone = new MediaQuery('screen and (max-width: 40rem)');
  const columnsMax = $derived(COLUMNS_MAX[isWeek ? 'week' : 'day'][isPhone.current ? 'phone' : 'desktop']);

  interface Piece {
    entry: Entry;
    top: number;
    height: number;
    column: number;
    columns: number;
    /** How many columns it covers. It widens into free ones. */
    span: number;
    /** Whether it ends on this day. */
    ends: boolean;
  }

  interface Timed {
    entry: Entry;
    from: number;
    to: number;
  }

  /** The user is working on it, so it stays in sight even if it has to cover another. */
  const isActive = ({ id, occurrence }: Entry) => !occurrence || [edits.open?.id, dragged?.entry?.id].includes(id);

  /** Those that meet share the width. `hidden` counts those for which there is no column. */
  function laidOut(day: string, all: Timed[]): { pieces: Piece[]; hidden: number } {
    const [first, last] = [wall(day), wall(day) + DAY];
    const here = all
      .filter((it) => it.from < last && it.to > first)
      .map((it) => ({ ...it, from: Math.max(it.from, first), to: Math.min(it.to, last) }))
      .sort((a, b) => a.from - b.from || b.to - a.to);
    const pieces: Piece[] = [];
    let together: (Piece & { to: number })[] = [];
    let until = 0;
    let hidden = 0;
    const close = () => {
      const columns = Math.max(0, ...together.map((it) => it.column)) + 1;
      const spanOf = (piece: Piece) => {
        const blocking = together.filter((other) => other.column > piece.column && other.top < piece.top + piece.height && piece.top < other.top + other.height);
        return Math.min(columns, ...blocking.map((other) => other.column)) - piece.column;
      };
      pieces.push(...together.map((piece) => ({ ...piece, columns, span: spanOf(piece) })));
      together = [];
    };
    for (const { entry, from, to } of here) {
      if (from >= until) close();
      let column = 0;
      while (together.some((it) => it.column === column && it.to > from)) column++;
      if (column >= columnsMax && !isActive(entry)) {
        hidden += 1;
        continue;
      }
      column = Math.min(column, columnsMax - 1);
      together.push({ entry, to, column, columns: 1, span: 1, top: px(from - first), height: px(to - from), ends: wall(entry.end) <= last });
      until = Math.max(until, to);
    }
    close();
    return { pieces, hidden };
  }
  const timed = $derived(
    entries
      .filter((it) => !isLong(it))
      .map(placed)
      .map((entry): Timed => ({ entry, from: wall(entry.start), to: Math.max(wall(entry.end), wall(entry.start) + STEP) })),
  );
  const grid = $derived(days.map((day) => laidOut(day, timed)));
  const row = $derived(layOutRow(days, isWeek ? flags : [], entries.filter(isLong), isWeek ? WEEK_LINES : Infinity, grid.map(({ hidden }) => hidden)));

  // ---- Dragging ----

  const across = acrossDays(() => actions);
  function begin(event: PointerEvent, entry: Entry | null, from: Span, isEnd = false) {
    if (event.button !== 0 || event.pointerType === 'touch' || (entry && !isDraggable(entry))) return;
    event.stopPropagation();
    dragged = { entry, isEnd, x: event.clientX, y: event.clientY, from, to: from, isMoving: false };
  }
  function grab(event: PointerEvent & { currentTarget: HTMLElement }, entry: Entry, ends: boolean) {
    const isEnd = ends && event.currentTarget.getBoundingClientRect().bottom - event.clientY <= EDGE;
    begin(event, entry, { start: entry.start, end: entry.end, isWholeDays: false }, isEnd);
  }
  function beginNew(event: PointerEvent, day: string) {
    if (!login.mayBook || event.target !== event.currentTarget) return;
    const y = event.clientY - (event.currentTarget as HTMLElement).getBoundingClientRect().top;
    const start = wall(day) + Math.floor(y / (HOUR / 2)) * 30 * MINUTE;
    const from = { start: unwall(start), end: unwall(start + 60 * MINUTE), isWholeDays: false };
    // A finger scrolls; a tap is a click, which comes later.
    if (event.pointerType === 'touch') return void (tapped = from);
    begin(event, null, from);
  }
  let tapped: Span | null = null;
  function drag(event: PointerEvent) {
    if (!dragged) return;
    const [dx, dy] = [event.clientX - dragged.x, event.clientY - dragged.y];
    if (!dragged.isMoving && Math.hypot(dx, dy) < STILL) return;
    dragged.isMoving = true;
    const by = Math.round(((dy / HOUR) * 60 * MINUTE) / STEP) * STEP;
    const { start, end } = dragged.from;
    if (dragged.isEnd || !dragged.entry) {
      const to = dragged.entry ? Math.max(wall(end) + by, wall(start) + STEP) : wall(start) + Math.max(by, 2 * STEP);
      dragged.to = { ...dragged.from, end: unwall(to) };
      return;
    }
    const width = (body.querySelector('.column')?.clientWidth ?? 1) + 1;
    const shift = by + Math.round(dx / width) * DAY;
    dragged.to = { ...dragged.from, start: unwall(wall(start) + shift), end: unwall(wall(end) + shift) };
  }
  let hasMoved = false;
  async function drop() {
    const it = dragged;
    dragged = null;
    if (!it) return;
    if (!it.entry) return add(it.to);
    if (!it.isMoving || JSON.stringify(it.to) === JSON.stringify(it.from)) return;
    // The click that ends it opens nothing.
    hasMoved = true;
    setTimeout(() => (hasMoved = false));
    dropped = { id: it.entry.id, span: it.to };
    await move(it.entry, it.to);
    dropped = null;
  }

  const weekday = format({ weekday: 'short' });
  const month = format({ month: 'long', year: 'numeric' });
  const zone = $derived(format({ timeZone: readersZone, timeZoneName: 'short' }).formatToParts(wall(days[0]!) + DAY / 2).find(({ type }) => type === 'timeZoneName')?.value);
  const today = $derived(now.slice(0, 10));
</script>

<svelte:window onpointermove={(event) => (across.drag(event), drag(event))} onpointerup={() => (across.drop(), drop())} onpointercancel={() => (dragged = tapped = null)} />

<div class={['hours', { narrow: isWeek }]} style:--days={days.length} style:--hour="{HOUR}px">
  <div class="heads">
    <span class="zone" title={zoneName(readersZone)}>{zone}</span>
    {#each days as day, place (place)}
      {const name = $derived(weekday.format(wall(day)))}
      {const number = $derived(Number(day.slice(8)))}
      <button type="button" class={['head', { today: day === today }]} aria-label="{name} {number}, {month.format(wall(day))}" onclick={() => showDay(day)}>{name} <strong>{number}</strong></button>
    {/each}
  </div>
  {#if !isWeek && flags.length > 0}<div class="day-flags">{#each flags as flag, index (index)}<FlagLink {flag} />{/each}</div>{/if}
  <div class="long" style:--lines={Math.max(1, row.lines)}>
    {#each days as day, column (column)}
      {const omitted = $derived(row.omitted[column])}
      <!-- svelte-ignore a11y_click_events_have_key_events, a11y_no_static_element_interactions -->
      <div class={['cell', { over: across.isOver(day) }]} data-day={day} onpointerdown={(event) => across.begin(event, null)} style:grid-column={column + 2} onclick={() => add(wholeDay(day))}></div>
      {#each row.flags[column]! as flag, line (line)}<FlagLink {flag} area="{line + 1} / {column + 2}" />{/each}
      {#if omitted}<More {day} {omitted} area="{omitted.line + 1} / {column + 2}" open={isWeek ? showDay : showList} />{/if}
    {/each}
    {#each row.lanes as { entry, column, span, line } (entry.id)}
      <button type="button" class={['entry filled', { cancelled: entry.isCancelled, draft: !entry.occurrence }]} data-entry={entry.id} data-mark={entry.mark} data-response={entry.response} aria-label={told(entry)} title={told(entry)}
        style:grid-column="{column + 2} / span {span}" style:grid-row={line + 1} style:--colour={directory.colourOf(entry.calendar)} onpointerdown={(event) => across.begin(event, entry)} onclick={() => across.open(entry)}>
        <span class="what"><Marks {entry} />{shownTitle(entry)}</span>
      </button>
    {/each}
  </div>
  <!-- svelte-ignore a11y_no_noninteractive_tabindex -->
  <div class="body" bind:this={body} role="group" aria-label={t.calendar.title} tabindex="0" onscroll={() => body && isShown && (scrolled = top = body.scrollTop)}>
    <div class="scale" aria-hidden="true">{#each hours as hour (hour)}<span>{hour === 0 ? '' : hourName(hour)}</span>{/each}</div>
    {#each days as day, place (place)}
      <!-- svelte-ignore a11y_click_events_have_key_events, a11y_no_static_element_interactions -->
      <div class={['column', { today: day === today }]} data-day={day} onpointerdown={(event) => beginNew(event, day)} onclick={() => { if (tapped) add(tapped); tapped = null; }}>
        {#if day === today}<div class="now" style:top="{px(wall(now) - wall(today))}px"></div>{/if}
        {#if dragged && !dragged.entry && dragged.from.start.slice(0, 10) === day}
          <div class="block draft" style:top="{px(wall(dragged.to.start) - wall(day))}px" style:height="{px(wall(dragged.to.end) - wall(dragged.to.start))}px"></div>
        {/if}
        {#each grid[place]!.pieces as { entry, top, height, column, columns, span, ends } (entry.id)}
          {const time = $derived(height < px(SHORT) || span < columns ? atHour(entry.start) : atHours(entry.start, entry.end))}
          {const details = $derived(entry.bookings.length > 0 ? `${time} · ${whereOf(entry)}` : time)}
          {const label = $derived(told(entry, { after: details }))}
          <button type="button" class={['block', { past: entry.end <= now, short: height < px(SHORT), cancelled: entry.isCancelled, draft: !entry.occurrence, ends: ends && isDraggable(entry), open: entry.id === edits.open?.id }]}
            data-entry={entry.id} data-mark={entry.mark} data-response={entry.response} aria-label={label} title={label}
            style="top:{top}px;height:{height - 1}px;left:{(100 * column) / columns}%;width:calc({(100 * span) / columns}% - 2px);--colour:{directory.colourOf(entry.calendar)}"
            onpointerdown={(event) => grab(event, entry, ends)} onclick={() => !hasMoved && open(entry)}>
            <span class="what"><Marks {entry} />{shownTitle(entry)}</span> <time>{details}</time>
          </button>
        {/each}
      </div>
    {/each}
  </div>
</div>
