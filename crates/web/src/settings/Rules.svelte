<!-- The network's rules for policies: required approval, the four-eyes rule and the time zone. -->
<script lang="ts">
  import type { PolicySettings } from '../lib/answers';
  import { ask } from '../lib/api';
  import { directory } from '../lib/directory.svelte';
  import { undoably } from '../lib/notices.svelte';
  import { reading } from '../lib/read.svelte';
  import { t } from '../lib/texts';

  const id = $props.id();
  const settings = reading(() => '/v1/policy-settings', (answer: PolicySettings) => answer);
  /** Only edited fields are sent, so that another admin's changes stay. */
  let edited = $state<{ time_zone?: string; require_approval?: boolean; four_eyes?: boolean }>({});

  async function write() {
    const { four_eyes, ...patch } = edited;
    if (Object.keys(patch).length > 0) await ask('PATCH', '/v1/policy-settings', patch);
    if (four_eyes !== undefined) await ask('PUT', '/v1/four-eyes', { on: four_eyes });
    await Promise.all([settings.fresh(), directory.status.fresh()]);
    edited = {};
  }
</script>

<h1>{t.menu.rules}</h1>
{#if settings.problem}<p class="problem" role="alert">{settings.problem}</p>{/if}
{#if settings.value && directory.status.value}
  {const shown = $derived({ ...settings.value, four_eyes: directory.status.value.four_eyes, ...edited })}
  <form class="card" onsubmit={(event) => (event.preventDefault(), undoably(write, t.rules.saved))}>
    <p>{t.rules.about}</p>
    {#if !directory.isAdmin}<p class="note">{t.rules.adminOnly}</p>{/if}
    <fieldset class="setup" disabled={!directory.isAdmin}>
      <legend class="hidden">{t.menu.rules}</legend>
      <label><input type="checkbox" aria-describedby="{id}-approval" bind:checked={() => shown.require_approval, (isOn) => (edited.require_approval = isOn)} /> {t.rules.approval}</label>
      <p class="quiet" id="{id}-approval">{t.rules.approvalHint}</p>
      <label><input type="checkbox" bind:checked={() => shown.four_eyes, (isOn) => (edited.four_eyes = isOn)} /> {t.rules.fourEyes}</label>
      <label for="{id}-zone">{t.terms.zone}</label>
      <select id="{id}-zone" aria-describedby="{id}-days" bind:value={() => shown.time_zone, (zone) => (edited.time_zone = zone)}>
        {#each new Set([settings.value.time_zone, 'UTC', ...Intl.supportedValuesOf('timeZone')]) as zone (zone)}<option value={zone}>{zone.replaceAll('_', ' ')}</option>{/each}
      </select>
      <p class="quiet" id="{id}-days">{t.rules.zoneHint}</p>
      <button class="primary">{t.event.add}</button>
    </fieldset>
  </form>
{/if}
