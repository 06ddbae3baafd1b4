<!-- A small month to go to any day, and which calendars and offices are shown. Where there is no room for it, it opens by a button. -->
<script lang="ts">
  import { Problem, ask, segment } from '../lib/api';
  import { directory } from '../lib/directory.svelte';
  import { undoably } from '../lib/notices.svelte';
  import { login } from '../lib/session.svelte';
  import { t } from '../lib/texts';
  import { typed } from '../lib/typed.svelte';
  import type { CalendarInfo } from '../lib/types';
  import { filter } from './filter.svelte';
  import type { View } from './periods';
  import SmallMonth from './SmallMonth.svelte';

  let { view, date, go }: { view: View; date: string; go: (day: string) => void } = $props();
  let side: HTMLElement;
  const name = typed('calendar', '');

  const write = (id: string, patch: object) => ask('PATCH', `/v1/calendars/${segment(id)}`, patch);

  function recolour({ id, title, color: before }: Pick<CalendarInfo, 'id' | 'title' | 'color'>, color: string) {
    // A user's color is her own, so it replaces no colleague's.
    const seen = login.isUser ? {} : { color: before };
    const undo = () =>
      write(id, { color: before, seen: { color } }).catch((error: unknown) => {
        if (error instanceof Problem && error.isStale) return false;
        throw error;
      });
    void undoably(() => write(id, { color, seen }), t.calendar.recoloured(title), undo);
  }

  async function add(event: SubmitEvent) {
    event.preventDefault();
    const title = name.now.trim();
    const id = title.toLowerCase();
    name.now = '';
    const same = directory.calendars.find((it) => it.id.toLowerCase() === id || it.title.toLowerCase() === id);
    if (same) filter.set(same.id, true);
    // A calendar that does not exist has its ID as its title.
    else if (!(await undoably(() => write(id, { title, seen: { title: id } }), t.add.added(title)))) name.now ||= title;
  }
</script>

{#snippet shown(id: string, name: string, colour?: string)}
  <label><input type="checkbox" style:accent-color={colour} bind:checked={() => filter.shows(id), (is) => filter.set(id, is)} /> <span>{name}</span></label>
{/snippet}

<section id="side" class="side" popover aria-label={t.calendar.shown} bind:this={side}>
  {#if login.hasCalendar}
    <div class="group whose" role="group" aria-label={t.calendar.whose}>
      <button type="button" aria-pressed={filter.isMine} onclick={() => (filter.isMine = true)}>{t.calendar.mine}</button>
      <button type="button" aria-pressed={!filter.isMine} onclick={() => (filter.isMine = false)}>{t.calendar.everyone}</button>
    </div>
  {/if}
  <SmallMonth {view} {date} go={(day) => (side.hidePopover(), go(day))} />
  <h2>{t.calendar.calendars}</h2>
  <ul>
    {#each directory.calendars as it (it.id)}
      {const colour = $derived(directory.colourOf(it.id))}
      <li>
        {@render shown(it.id, it.title, colour)}
        {#if login.mayEdit}<input type="color" aria-label={t.calendar.colour(it.title)} title={t.calendar.colour(it.title)} value={colour} onchange={(event) => recolour(it, event.currentTarget.value)} />{/if}
      </li>
    {/each}
    <li><label><input type="checkbox" bind:checked={filter.showsDeleted} /> <span>{t.calendar.cancelledToo}</span></label></li>
  </ul>
  {#if login.mayEdit}
    <details>
      <summary>{t.calendar.new}</summary>
      <form onsubmit={add}><input aria-label={t.calendar.new} bind:value={name.now} required pattern=".*\S.*" /><button class="small">{t.rooms.add}</button></form>
    </details>
  {/if}
  {#if directory.offices.length > 1}
    <h2>{t.network.offices}</h2>
    <ul>{#each directory.offices as it (it.office)}<li>{@render shown(it.office, it.name)}</li>{/each}</ul>
  {/if}
</section>
