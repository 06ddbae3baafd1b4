<!-- Legal holds on calendars, policies and events. -->
<script lang="ts">
  import type { RetentionPreview } from '../lib/answers';
  import { ask, explain } from '../lib/api';
  import { confirm } from '../lib/confirm.svelte';
  import { directory } from '../lib/directory.svelte';
  import { notices, undoably } from '../lib/notices.svelte';
  import { t } from '../lib/texts';

  interface Subject {
    calendar?: string | null;
    event?: string | null;
  }

  const id = $props.id();
  const held = $derived((directory.status.value?.kept ?? []).filter(({ holds }) => holds.length > 0));
  /** Empty for a single policy or event. */
  let calendar = $state('policies');
  let uid = $state('');
  let reason = $state('');
  let problem = $state<string | null>(null);
  let heading: HTMLElement;

  const nameOf = ({ calendar, event }: Subject) => (calendar ? directory.calendarName(calendar) : (event ?? '').replace(/^policy-/, ''));

  async function place(event: SubmitEvent) {
    event.preventDefault();
    problem = null;
    const request = { ...(calendar ? { calendar } : { event: uid.trim() }), hold: reason.trim() };
    try {
      // A mistyped ID would protect nothing.
      const { matched, warnings } = (await ask<RetentionPreview>('PUT', '/v1/retention', { ...request, dry_run: true })).body;
      const text = matched.length > 0 ? '' : warnings.join(' ');
      if (text && !(await confirm({ title: nameOf(request), text, action: t.holds.place }))) return;
      await ask('PUT', text ? '/v1/retention?confirm=true' : '/v1/retention', request);
      notices.tell(t.holds.placed(nameOf(request)));
      uid = reason = '';
    } catch (error) {
      problem = explain(error);
    }
  }

  async function release(hold: Subject, reason: string, others: string[]) {
    const text = others.length > 0 ? t.holds.remaining(others.join('; ')) : t.holds.releasing;
    if (!(await confirm({ title: `${nameOf(hold)}: ${reason}`, text, action: t.holds.release, isDanger: true }))) return;
    heading.focus();
    await undoably(() => ask('PUT', '/v1/retention', { calendar: hold.calendar, event: hold.event, release: reason }), t.holds.released(nameOf(hold)));
  }
</script>

<h1 tabindex="-1" bind:this={heading}>{t.menu.holds}</h1>
<section class="card" aria-label={t.holds.place}>
  <p>{t.holds.about}</p>
  {#if directory.isAdmin}
    <form class="setup" onsubmit={place}>
      <label for="{id}-subject">{t.holds.subject}</label>
      <select id="{id}-subject" bind:value={calendar}>
        <option value="policies">{t.holds.policies}</option>
        {#each directory.calendars as choice (choice.id)}<option value={choice.id}>{choice.title}</option>{/each}
        <option value="">{t.holds.one}</option>
      </select>
      {#if calendar === ''}
        <label for="{id}-uid">{t.holds.uid}</label>
        <input id="{id}-uid" bind:value={uid} required autocomplete="off" />
      {/if}
      <label for="{id}-reason">{t.holds.reason}</label>
      <input id="{id}-reason" bind:value={reason} required maxlength="200" autocomplete="off" />
      <button class="primary">{t.holds.place}</button>
    </form>
    {#if problem}<p class="problem" role="alert">{problem}</p>{/if}
  {:else if directory.status.value}<p class="note">{t.rules.adminOnly}</p>{/if}
</section>
{#if held.length > 0}
  <ul class="users" aria-label={t.menu.holds}>
    {#each held as hold (`${hold.calendar} ${hold.event}`)}
      {#each hold.holds as own, index (index)}
        {const others = $derived(hold.holds.filter((other) => other !== own))}
        <li>
          <strong>{nameOf(hold)} <span class="quiet">{own}</span></strong>
          {#if directory.isAdmin}<button type="button" class="small danger" aria-label="{t.holds.release}: {nameOf(hold)}, {own}" onclick={() => release(hold, own, others)}>{t.holds.release}</button>{/if}
        </li>
      {/each}
    {/each}
  </ul>
{:else if directory.status.value}<p class="empty">{t.holds.none}</p>{/if}
