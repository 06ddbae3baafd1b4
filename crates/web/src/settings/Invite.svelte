<!-- Inviting an office: a ticket, and what to do with it there. -->
<script lang="ts">
  import type { Invitation } from '../lib/answers';
  import { explain, post } from '../lib/api';
  import { readable } from '../lib/surprises';
  import { t } from '../lib/texts';
  import { atMoment } from '../lib/time';
  import ToCopy from '../lib/ToCopy.svelte';

  const id = $props.id();
  const ROLES = ['office', 'approver', 'admin', 'auditor'] as const;
  const empty = { name: '', roles: ['office'] };
  let form = $state({ ...empty });
  let made = $state<(Invitation & { name: string }) | null>(null);
  let problem = $state<string | null>(null);

  function choose(role: string, isChosen: boolean): void {
    form.roles = ROLES.filter((it) => (it === role ? isChosen : form.roles.includes(it)));
  }

  async function invite(event: SubmitEvent) {
    event.preventDefault();
    problem = null;
    try {
      made = { name: form.name, ...(await post<Invitation>('/v1/invite', form)) };
      form = { ...empty };
    } catch (error) {
      problem = explain(error);
    }
  }
</script>

<p>{t.network.ticket}</p>
<form class="inline" onsubmit={invite}>
  <label for="{id}-name">{t.network.itsName}</label>
  <input id="{id}-name" bind:value={form.name} required autocomplete="off" />
  <fieldset>
    <legend>{t.network.may}</legend>
    {#each ROLES as role (role)}
      <label><input type="checkbox" value={role} bind:checked={() => form.roles.includes(role), (isChosen) => choose(role, isChosen)} /> {t.network.roles[role]} <span class="quiet">{t.network.does[role]}</span></label>
    {/each}
  </fieldset>
  <button class="primary">{t.network.make}</button>
</form>
{#if problem}<p class="problem" role="alert">{problem}</p>{/if}
{#if made}
  {const warnings = $derived(readable(made.warnings))}
  <div role="status">
    {#if warnings.length > 0}<ul class="surprises" lang="en">{#each warnings as warning, index (index)}<li>{warning}</li>{/each}</ul>{/if}
    <p>{t.network.send(made.name, atMoment(made.expires))}</p>
    <ToCopy name={t.network.lines} text={`fasti join ${made.ticket}\nfasti run`} />
  </div>
{/if}
