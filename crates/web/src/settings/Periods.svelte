<!-- Each calendar's retention period. -->
<script lang="ts">
  import Dialog from '../lib/Dialog.svelte';
  import { directory } from '../lib/directory.svelte';
  import { notices } from '../lib/notices.svelte';
  import { atMoment } from '../lib/time';
  import { changeRetention } from './retention';
  import { Submission } from './submission.svelte';
  import { t } from './texts';

  const id = $props.id();
  const MONTHS_MAX = 1200;
  const rules = $derived((directory.status.value?.kept ?? []).filter(({ calendar, months }) => calendar && months));
  /** A period can belong to a calendar that this office does not list, such as another office's private one. */
  const calendars = $derived(new Set(['policies', ...directory.calendars.map(({ id }) => id), ...rules.map(({ calendar }) => calendar!)]));

  let editing = $state<{ calendar: string; isLimited: boolean; months: number | null } | null>(null);
  const submission = new Submission();

  function edit(calendar: string, months: number | null) {
    editing = { calendar, isLimited: months !== null, months };
    submission.problem = null;
  }

  const describe = (months: number | null) => (months === null ? t.retention.forever : t.retention.months(months));

  async function save() {
    const { calendar, isLimited } = editing!;
    const months = isLimited ? editing!.months : null;
    const name = directory.calendarName(calendar);
    if (!(await changeRetention({ calendar, months }, { title: `${name}: ${describe(months)}`, action: t.retention.set }))) return;
    editing = null;
    notices.tell(t.retention.saved(name));
  }
</script>

<h2 {id}>{t.retention.periods}</h2>
<p>{t.retention.about}</p>
<ul class="users" aria-labelledby={id}>
  {#each calendars as calendar (calendar)}
    {const rule = $derived(rules.find((rule) => rule.calendar === calendar))}
    {const name = $derived(directory.calendarName(calendar))}
    <li>
      <strong>{name} <span class="quiet">{[describe(rule?.months ?? null), rule?.next && t.retention.next(atMoment(rule.next))].filter(Boolean).join(' · ')}</span></strong>
      {#if directory.isAdmin}<button type="button" class="small" aria-label="{t.event.edit}: {name}" onclick={() => edit(calendar, rule?.months ?? null)}>{t.event.edit}</button>{/if}
    </li>
  {/each}
</ul>
{#if editing}
  <Dialog title={directory.calendarName(editing.calendar)} close={() => (editing = null)}>
    <form class="setup" onsubmit={submission.of(save)}>
      <label><input type="radio" name={id} value={false} bind:group={editing.isLimited} /> {t.retention.keep}</label>
      <label><input type="radio" name={id} value={true} bind:group={editing.isLimited} /> {t.retention.limit}</label>
      {#if editing.isLimited}
        <label for="{id}-months">{t.retention.after}</label>
        <input id="{id}-months" type="number" min="1" max={MONTHS_MAX} required bind:value={editing.months} />
      {/if}
      {#if submission.problem}<p class="problem" role="alert">{submission.problem}</p>{/if}
      <div class="buttons">
        <button class="primary">{t.retention.preview}</button>
        <button type="button" onclick={() => (editing = null)}>{t.policies.cancel}</button>
      </div>
    </form>
  </Dialog>
{/if}
