<!-- Guided setup of an integration: choose a service, follow its steps, preview the first sync, and connect. -->
<script lang="ts">
  import type { SyncPreview } from '../lib/answers';
  import { ask, explain, post } from '../lib/api';
  import { hasAddOns } from '../lib/build';
  import { directory } from '../lib/directory.svelte';
  import { notices } from '../lib/notices.svelte';
  import { t } from './texts';
  import ToCopy from '../lib/ToCopy.svelte';
  import type { Subscription } from '../lib/types';
  import { SERVICES, emptySetup, exchangeCommands, isSynced, parseGoogleKey, requestOf, type Service } from './integration';
  import SyncPlan from './SyncPlan.svelte';

  const id = $props.id();
  /** Reading a large calendar takes longer than other requests. */
  const PREVIEW_MS = 300_000;
  const offered: readonly Service[] = hasAddOns ? SERVICES : ['webhook'];

  let service = $state<Service | null>(null);
  let setup = $state(emptySetup());
  let problem = $state<string | null>(null);
  let isBusy = $state(false);
  let added = $state.raw<Subscription | null>(null);
  /** Null once a later test has outdated it. */
  let testResult = $state<string | null>('');
  /** A preview counts only for the request that it was made for. */
  let previewed = $state.raw<{ request: string; plan: SyncPreview } | null>(null);
  const plan = $derived(service && previewed?.request === JSON.stringify(requestOf(service, setup)) ? previewed.plan : null);
  const needsPreview = $derived(service !== null && isSynced(service) && !plan);

  export function noteTest(subscription: string) {
    if (added?.id === subscription) testResult = null;
  }

  function choose(chosen: Service) {
    [service, problem, added] = [chosen, null, null];
    setup = { ...emptySetup(), name: chosen === 'outlook' ? 'Outlook' : chosen === 'google' ? 'Google' : '', calendar: isSynced(chosen) ? 'policies' : '' };
  }

  async function readKey(file: File | undefined) {
    setup.key = file ? await parseGoogleKey(file) : null;
    problem = file && !setup.key ? t.setup.wrongKey : null;
  }

  async function submit(event: SubmitEvent) {
    event.preventDefault();
    if (isBusy) return;
    const request = requestOf(service!, $state.snapshot(setup));
    if (service === 'google' && !setup.key) return void (problem = t.setup.wrongKey);
    [problem, isBusy] = [null, true];
    try {
      if (needsPreview) {
        const { body } = await ask<SyncPreview>('POST', '/v1/sync-preview', request, {}, AbortSignal.timeout(PREVIEW_MS));
        previewed = { request: JSON.stringify(request), plan: body };
        return;
      }
      const created = await post<Subscription>('/v1/subscriptions', request);
      const path = `/v1/subscriptions/${created.id}`;
      added = { ...created, secret: service === 'webhook' ? created.secret : undefined };
      [service, setup, previewed, testResult] = [null, emptySetup(), null, ''];
      notices.tell(t.systems.added(created.name));
      const { problem: reason } = await post<{ problem?: string }>(`${path}/test`);
      testResult = reason ? t.systems.silent(created.name, reason) : t.systems.answered(created.name);
    } catch (error) {
      problem = explain(error);
      if (testResult === '') testResult = null;
    } finally {
      isBusy = false;
    }
  }

  type TextField = 'name' | 'url' | 'account' | 'secret' | 'tenant' | 'clientId' | 'objectId' | 'remoteName' | 'owner' | 'api' | 'tokenUrl' | 'scope';
</script>

{#snippet field(name: TextField, label: string, { type = 'text', required = true, placeholder = '' } = {})}
  <label for="{id}-{name}">{label}</label>
  <input id="{id}-{name}" {type} {required} {placeholder} bind:value={setup[name]} autocomplete={type === 'password' ? 'new-password' : 'off'} spellcheck="false" />
{/snippet}

<div class="services" role="group" aria-label={t.systems.add}>
  {#each offered as name (name)}
    <button type="button" aria-pressed={name === service} disabled={isBusy} onclick={() => choose(name)}><strong>{t.setup.services[name]}</strong> <span class="quiet">{t.setup.purposes[name]}</span></button>
  {/each}
</div>
{#if service}
  {#key service}
    <form class="setup" onsubmit={submit}>
      {#if service === 'outlook'}
        <ol>
          <li>
            <p>{t.setup.outlook.register}</p>
            {@render field('tenant', t.setup.outlook.tenant)}
            {@render field('clientId', t.setup.outlook.clientId)}
            {@render field('secret', t.setup.outlook.secret, { type: 'password' })}
          </li>
          <li>
            <p>{t.setup.outlook.grant}</p>
            {@render field('account', t.setup.outlook.mailbox, { type: 'email', placeholder: 'policies@example.org' })}
            {@render field('objectId', t.setup.outlook.objectId, { required: false })}
            <ToCopy name="PowerShell" text={exchangeCommands(setup)} />
            <p class="note">{t.setup.outlook.warning}</p>
          </li>
        </ol>
      {:else if service === 'google'}
        <ol>
          <li>
            <p>{t.setup.google.create}</p>
            <label for="{id}-key">{t.setup.google.key}</label>
            <input id="{id}-key" type="file" accept=".json,application/json" required onchange={({ currentTarget }) => readKey(currentTarget.files?.[0])} />
          </li>
          <li>
            <p>{t.setup.google.share}</p>
            {#if setup.key}<ToCopy name={t.setup.google.account} text={setup.key.client_email} />{/if}
            {@render field('account', t.setup.google.calendarId, { placeholder: 'policies@example.org' })}
          </li>
        </ol>
      {:else if service === 'caldav'}
        {@render field('url', t.apps.address, { type: 'url', placeholder: 'https://cloud.example.org' })}
        {@render field('account', t.login.name)}
        {@render field('secret', t.login.password, { type: 'password' })}
        {@render field('remoteName', t.setup.remoteName, { required: false })}
        {@render field('owner', t.setup.owner, { type: 'email', required: false })}
      {:else}
        {@render field('url', 'URL', { type: 'url', placeholder: 'https://…' })}
      {/if}
      {@render field('name', t.apps.name)}
      {#if service !== 'feed'}
        <label for="{id}-calendar">{t.setup.calendar}</label>
        <select id="{id}-calendar" bind:value={setup.calendar}>
          <option value="">{t.setup.allCalendars}</option>
          <option value="policies">{t.policies.title}</option>
          {#each directory.calendars as calendar (calendar.id)}<option value={calendar.id}>{calendar.title}</option>{/each}
        </select>
      {/if}
      {#if isSynced(service)}
        <label for="{id}-direction">{t.setup.direction}</label>
        <select id="{id}-direction" bind:value={setup.direction}>
          {#each ['send', 'receive', 'both'] as const as direction (direction)}<option value={direction}>{t.setup.directions[direction]}</option>{/each}
        </select>
      {/if}
      {#if service === 'feed' || (isSynced(service) && setup.direction !== 'send')}<p class="note">{t.setup.shared}</p>{/if}
      {#if service === 'webhook'}
        <label><input type="checkbox" bind:checked={setup.includesExisting} /> {t.systems.includeCurrent}</label>
        <label><input type="checkbox" bind:checked={setup.isApprovedOnly} disabled={setup.isWorkingCopy} /> {t.systems.approved}</label>
        <label><input type="checkbox" bind:checked={setup.isWorkingCopy} disabled={setup.isApprovedOnly} /> {t.systems.workingCopy}</label>
      {:else if service === 'outlook' || service === 'google'}
        <details>
          <summary>{t.setup.advanced}</summary>
          {@render field('api', t.setup.api, { type: 'url', required: false })}
          {#if service === 'outlook'}
            {@render field('tokenUrl', t.setup.tokenUrl, { type: 'url', required: false })}
            {@render field('scope', t.setup.scope, { required: false })}
          {/if}
        </details>
      {/if}
      <div role="status">{#if plan}<SyncPlan {plan} />{:else if isBusy}<p>{t.setup.connecting}</p>{/if}</div>
      <button class="primary" disabled={isBusy}>{needsPreview ? t.setup.preview : t.setup.connect}</button>
    </form>
  {/key}
{/if}
{#if problem}<p class="problem" role="alert">{problem}</p>{/if}
<div role="status">
  {#if added}
    {#if testResult !== null}<p>{testResult || t.setup.connecting}</p>{/if}
    {#if added.secret}<p>{t.systems.signed}</p><ToCopy name={t.systems.secret} text={added.secret} />{/if}
  {/if}
</div>
