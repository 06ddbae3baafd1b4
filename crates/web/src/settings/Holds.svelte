<!-- Retention periods, and legal holds on calendars, policies and events. -->
<script lang="ts">
  import { ask } from '../lib/api';
  import { directory } from '../lib/directory.svelte';
  import { notices } from '../lib/notices.svelte';
  import EventChoice, { type Chosen } from './EventChoice.svelte';
  import HoldRows from './HoldRows.svelte';
  import Periods from './Periods.svelte';
  import PrivateEventChoice from './PrivateEventChoice.svelte';
  import { Submission } from './submission.svelte';
  import { t } from './texts';

  const id = $props.id();
  const held = $derived((directory.status.value?.kept ?? []).filter(({ holds }) => holds.length > 0));
  /** A calendar, or the way to find a single policy or event. */
  let subject = $state<`calendar:${string}` | 'search' | 'private'>('calendar:policies');
  const calendar = $derived(subject.startsWith('calendar:') ? subject.slice('calendar:'.length) : undefined);
  let chosen = $state<Chosen | null>(null);
  let reason = $state('');
  const submission = new Submission();

  async function place() {
    if (!calendar && !chosen) throw new Error(t.holds.choose);
    const target = calendar ? { calendar } : { event: chosen!.uid };
    const name = calendar ? directory.calendarName(calendar) : chosen!.title;
    await ask('PUT', '/v1/retention', { ...target, hold: reason.trim() });
    notices.tell(t.holds.placed(name));
    reason = '';
  }
</script>

<h1>{t.menu.holds}</h1>
{#if directory.status.value}
  {#if !directory.isAdmin}<p class="note">{t.rules.adminOnly}</p>{/if}
  <Periods />
  <h2 {id}>{t.holds.title}</h2>
  <p>{t.holds.about}</p>
  {#if held.length > 0}
    <ul class="users" aria-labelledby={id}>
      {#each held as rule (`${rule.calendar} ${rule.event}`)}<HoldRows {rule} />{/each}
    </ul>
  {:else}<p class="empty">{t.holds.none}</p>{/if}
  {#if directory.isAdmin}
    <section class="card" aria-label={t.holds.place}>
      <form class="setup" onsubmit={submission.of(place)}>
        <label for="{id}-subject">{t.holds.subject}</label>
        <select id="{id}-subject" bind:value={subject} onchange={() => (chosen = null)}>
          <option value="calendar:policies">{t.holds.policies}</option>
          {#each directory.calendars as choice (choice.id)}<option value="calendar:{choice.id}">{choice.title}</option>{/each}
          <option value="search">{t.holds.one}</option>
          <option value="private">{t.holds.private}</option>
        </select>
        {#if subject === 'search'}<EventChoice bind:chosen />{:else if subject === 'private'}<PrivateEventChoice bind:chosen />{/if}
        <label for="{id}-reason">{t.holds.reason}</label>
        <input id="{id}-reason" bind:value={reason} required maxlength="200" autocomplete="off" />
        <button class="primary">{t.holds.place}</button>
      </form>
      {#if submission.problem}<p class="problem" role="alert">{submission.problem}</p>{/if}
    </section>
  {/if}
{/if}
