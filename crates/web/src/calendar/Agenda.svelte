<!-- What takes place, day by day. -->
<script lang="ts">
  import { directory } from '../lib/directory.svelte';
  import { t } from '../lib/texts';
  import { DAY, atHour, dayAfter, format, wall } from '../lib/time';
  import { dayAfterLast, marksOf, whereOf, type Entry } from './entries';
  import FlagLink from './FlagLink.svelte';
  import type { Flag } from './flags';
  import Marks from './Marks.svelte';

  interface Props {
    /** Days that are shown, if something is on them. */
    days: string[];
    entries: Entry[];
    flags?: Flag[];
    open: (entry: Entry) => void;
    /** What to call a day, if not by its date. */
    call?: (day: string) => string | undefined;
  }
  let { days, entries, flags = [], open, call = () => undefined }: Props = $props();

  const dayName = format({ weekday: 'long', day: 'numeric', month: 'long' });
  const ends = $derived(new Map(entries.map((it) => [it, dayAfterLast(it)])));
  const about = (it: Entry) =>
    [whereOf(it), ...marksOf(it), it.mark === 'tentative' && t.event.tentative, it.occurrence?.approval?.changed && t.policies.changed, directory.calendarLabel(it.calendar), it.occurrence?.office !== directory.status.value?.office && directory.officeName(it.occurrence?.office)]
      .filter(Boolean).join(' · ');
  function hoursOn(day: string, { start, end, isWholeDays }: Entry): string {
    const hour = (time: string) => atHour(time).replace(' ', '\u00a0');
    if (isWholeDays || (start < day && end >= dayAfter(day))) return t.today.wholeDay;
    if (start < day) return t.today.until(hour(end));
    return wall(end) - wall(start) >= DAY ? t.today.from(hour(start)) : `${hour(start)} – ${hour(end)}`;
  }
  const filled = $derived(
    days
      .map((day) => ({
        day,
        flags: flags.filter((it) => it.day === day),
        entries: entries
          .filter((it) => it.start.slice(0, 10) <= day && ends.get(it)! > day)
          .sort((a, b) => Number(b.isWholeDays) - Number(a.isWholeDays) || a.start.localeCompare(b.start)),
      }))
      .filter((it) => it.entries.length + it.flags.length > 0),
  );
</script>

{#each filled as { day, entries, flags } (day)}
  <section class="agenda">
    <h2>{call(day) ?? dayName.format(wall(day))}</h2>
    <ul>
      {#each flags as flag, index (index)}<li><FlagLink {flag} /></li>{/each}
      {#each entries as entry (entry.id)}
        <li>
          <button type="button" class={['row', { cancelled: entry.isCancelled, draft: !entry.occurrence }]} data-mark={entry.mark} data-response={entry.response} data-entry={entry.id} onclick={() => open(entry)}>
            <time>{hoursOn(day, entry)}</time>
            <span class="dot" style:background-color={directory.colourOf(entry.calendar)}></span>
            <span><span class="what"><Marks {entry} />{entry.title || t.event.new}</span> <span class="quiet">{about(entry)}</span></span>
          </button>
        </li>
      {/each}
    </ul>
  </section>
{/each}
