<!-- The legal holds on one calendar, policy or event. -->
<script lang="ts">
  import type { Kept } from '../lib/answers';
  import { segment } from '../lib/api';
  import { directory } from '../lib/directory.svelte';
  import { notices } from '../lib/notices.svelte';
  import { reading } from '../lib/read.svelte';
  import type { CalendarEvent } from '../lib/types';
  import { changeRetention } from './retention';
  import { t } from './texts';

  let { rule }: { rule: Kept } = $props();
  const title = reading(() => rule.event && `/v1/events/${segment(rule.event)}`, (event: CalendarEvent) => event.title, () => false);
  /** This user cannot read a colleague's confidential event. */
  const eventName = $derived(title.problem ? t.holds.unreadable(rule.event!) : title.value || rule.event!);
  const name = $derived(rule.calendar ? directory.calendarName(rule.calendar) : eventName);

  async function release(reason: string) {
    const others = rule.holds.filter((other) => other !== reason);
    const note = others.length > 0 ? `${t.holds.remaining(others.join('; '))}.` : '';
    const done = t.holds.released(name);
    const change = { calendar: rule.calendar, event: rule.event, release: reason };
    if (!(await changeRetention(change, { title: `${name}: ${reason}`, action: t.holds.release, note }))) return;

    // The focused button is about to disappear.
    document.querySelector('main')?.focus({ preventScroll: true });
    notices.tell(done);
  }
</script>

{#each rule.holds as reason, index (index)}
  <li>
    <strong>{name} <span class="quiet">{reason}</span></strong>
    {#if directory.isAdmin}<button type="button" class="small danger" aria-label="{t.holds.release}: {name}, {reason}" onclick={() => release(reason).catch(notices.fail)}>{t.holds.release}</button>{/if}
  </li>
{/each}
