<!-- The network's rules for policies: required approval, the four-eyes rule and the time zone. -->
<script lang="ts">
  import type { PolicySettings } from '../lib/answers';
  import { Problem, ask } from '../lib/api';
  import { directory } from '../lib/directory.svelte';
  import { notices } from '../lib/notices.svelte';
  import { reading } from '../lib/read.svelte';
  import { explainWith } from './advice';
  import { Submission } from './submission.svelte';
  import { t } from './texts';

  type Rules = Pick<PolicySettings, 'time_zone' | 'require_approval' | 'four_eyes'>;

  const id = $props.id();
  const settings = reading(() => '/v1/policy-settings', (answer: PolicySettings) => answer);
  const submission = new Submission();
  /** Only edited fields are sent, so that another admin's changes stay. */
  let edited = $state<Partial<Rules>>({});
  /** For each edited field, the settings that the form showed before. */
  let seen: Partial<Record<keyof Rules, PolicySettings>> = {};

  function edit<Field extends keyof Rules>(field: Field, value: Rules[Field]) {
    seen[field] ??= settings.value!;
    edited[field] = value;
  }

  /** The form shows a colleague's change, except in an edited field. There, the user has seen only the older settings. */
  function seenEtag(): string {
    const latest = settings.value!;
    const hidden = (Object.keys(edited) as (keyof Rules)[]).find((field) => seen[field]![field] !== latest[field]);
    return (hidden ? seen[hidden]! : latest).etag;
  }

  function reset() {
    edited = {};
    seen = {};
  }

  async function save() {
    try {
      await ask('PATCH', '/v1/policy-settings', edited, { 'if-match': `"${seenEtag()}"` });
    } catch (error) {
      if (error instanceof Problem && error.isStale) reset();
      throw error;
    }
    await settings.fresh();
    reset();
    notices.tell(t.rules.saved);
  }
</script>

<h1>{t.menu.rules}</h1>
{#if settings.problem}<p class="problem" role="alert">{settings.problem}</p>{/if}
{#if settings.value && directory.status.value}
  {const shown = $derived({ ...settings.value, ...edited })}
  <form class="card" onsubmit={submission.of(save, explainWith({ 'precondition-failed': t.rules.changed }))}>
    <p>{t.rules.about}</p>
    {#if !directory.isAdmin}<p class="note">{t.rules.adminOnly}</p>{/if}
    <fieldset class="setup" disabled={!directory.isAdmin}>
      <legend class="hidden">{t.menu.rules}</legend>
      <label><input type="checkbox" aria-describedby="{id}-approval" bind:checked={() => shown.require_approval, (isOn) => edit('require_approval', isOn)} /> {t.rules.approval}</label>
      <p class="quiet" id="{id}-approval">{t.rules.approvalHint}</p>
      <label><input type="checkbox" bind:checked={() => shown.four_eyes, (isOn) => edit('four_eyes', isOn)} /> {t.rules.fourEyes}</label>
      <label for="{id}-zone">{t.terms.zone}</label>
      <select id="{id}-zone" aria-describedby="{id}-days" bind:value={() => shown.time_zone, (zone) => edit('time_zone', zone)}>
        {#each new Set([settings.value.time_zone, 'UTC', ...Intl.supportedValuesOf('timeZone')]) as zone (zone)}<option value={zone}>{zone.replaceAll('_', ' ')}</option>{/each}
      </select>
      <p class="quiet" id="{id}-days">{t.rules.zoneHint}</p>
      {#if submission.problem}<p class="problem" role="alert">{submission.problem}</p>{/if}
      <button class="primary">{t.event.add}</button>
    </fieldset>
  </form>
{/if}
