<!-- Edits an integration. Its signing secret, its queue and all settings that the form does not change are kept. -->
<script lang="ts">
  import { untrack } from 'svelte';
  import { ask, explain, get, Problem } from '../lib/api';
  import Dialog from '../lib/Dialog.svelte';
  import { directory } from '../lib/directory.svelte';
  import { notices } from '../lib/notices.svelte';
  import type { Subscription } from '../lib/types';
  import { changesOf, fieldsAfter, isSynced, needsKind, parseGoogleKey, serviceOf, setupOf } from './integration';
  import { SeenFields } from './seen';
  import { t } from './texts';

  /** `saved` learns whether the address or the credentials changed. */
  let props: { system: Subscription; saved: (system: Subscription, isReconnected: boolean) => void; close: () => void } = $props();
  const { system, saved, close } = untrack(() => ({ ...props }));
  const id = $props.id();
  const [service, before] = [serviceOf(system), setupOf(system)];
  const setup = $state({ ...before });
  const isMoved = $derived(setup.url !== before.url || setup.account !== before.account);
  const isOffered = $derived(['', 'policies', ...directory.calendars.map((calendar) => calendar.id)].includes(before.calendar));
  let problem = $state<string | null>(null);
  let isBusy = $state(false);
  let asksKind = $state(needsKind(system));
  const path = `/v1/subscriptions/${system.id}`;
  const nameOf = (value: string) => t.setup.directions[value as Subscription['direction']] ?? directory.calendars.find(({ id }) => id === value)?.title;
  const fields = new SeenFields(system, () => get<Subscription>(path), nameOf);

  async function readKey(file: File | undefined) {
    setup.key = file ? await parseGoogleKey(file) : null;
    problem = file && !setup.key ? t.setup.wrongKey : null;
  }

  async function save(event: SubmitEvent) {
    event.preventDefault();
    if (problem === t.setup.wrongKey) return;
    const changes = changesOf(fields.values, $state.snapshot(setup));
    if (Object.keys(changes).length === 0) return close();
    [problem, isBusy] = [null, true];
    try {
      const { body } = await fields.save(fieldsAfter(fields.values, changes), (seen) => ask<Subscription>('PATCH', path, { ...changes, seen }));
      notices.tell([t.event.saved(body.name), ...(body.warnings ?? [])].join(' '));
      saved(body, 'callback_url' in changes || 'set_options' in changes);
      close();
    } catch (error) {
      // The node does not guess the kind of another target's new HTTP URL.
      const lacksKind = error instanceof Problem && error.path === 'kind' && !asksKind;
      if (lacksKind) asksKind = true;
      else problem = explain(error);
    } finally {
      isBusy = false;
    }
  }
</script>

<Dialog title={system.name} {close}>
  <form class="setup" onsubmit={save}>
    <label for="{id}-name">{t.apps.name}</label>
    <input id="{id}-name" required bind:value={setup.name} autocomplete="off" />
    {#if service === 'google'}
      <label for="{id}-key">{t.setup.google.key}</label>
      <input id="{id}-key" type="file" accept=".json,application/json" aria-describedby="{id}-kept" onchange={({ currentTarget }) => readKey(currentTarget.files?.[0])} />
    {:else if service !== 'outlook'}
      <label for="{id}-url">{service === 'caldav' ? t.apps.address : 'URL'}</label>
      <input id="{id}-url" inputmode="url" required aria-describedby={service === 'caldav' ? undefined : `${id}-hidden`} bind:value={setup.url} autocomplete="off" autocapitalize="none" spellcheck="false" />
      {#if service !== 'caldav'}<p class="quiet" id="{id}-hidden">{t.editing.hidden}</p>{/if}
    {/if}
    {#if asksKind}
      {#each ['webhook', 'feed'] as const as kind (kind)}
        <label><input type="radio" name="{id}-kind" required value={kind} bind:group={setup.kind} /> {t.setup.services[kind]} <span class="quiet">{t.setup.purposes[kind]}</span></label>
      {/each}
    {/if}
    {#if service === 'caldav'}
      <label for="{id}-account">{t.login.name}</label>
      <input id="{id}-account" required={setup.secret !== ''} bind:value={setup.account} autocomplete="off" autocapitalize="none" spellcheck="false" />
    {/if}
    {#if service === 'caldav' || service === 'outlook'}
      <label for="{id}-secret">{service === 'caldav' ? t.login.password : t.setup.outlook.secret}</label>
      <input id="{id}-secret" type="password" required={isMoved && setup.account !== ''} aria-describedby="{id}-kept" bind:value={setup.secret} autocomplete="new-password" />
    {/if}
    {#if service && isSynced(service)}
      <p class="quiet" id="{id}-kept">{isMoved ? t.editing.enterAgain : t.editing.keep}</p>
      <label for="{id}-direction">{t.setup.direction}</label>
      <select id="{id}-direction" bind:value={setup.direction}>
        {#each ['send', 'receive', 'both'] as const as direction (direction)}<option value={direction}>{t.setup.directions[direction]}</option>{/each}
      </select>
      {#if setup.direction !== 'send'}<p class="note">{t.setup.shared}</p>{/if}
    {:else if service === 'webhook'}
      <label for="{id}-calendar">{t.setup.calendar}</label>
      <select id="{id}-calendar" bind:value={setup.calendar}>
        {#if !isOffered}<option value={before.calendar}>{system.calendars.map(directory.calendarName).join(', ')}</option>{/if}
        <option value="">{t.setup.allCalendars}</option>
        <option value="policies">{t.policies.title}</option>
        {#each directory.calendars as calendar (calendar.id)}<option value={calendar.id}>{calendar.title}</option>{/each}
      </select>
      <label><input type="checkbox" bind:checked={setup.isApprovedOnly} disabled={setup.isWorkingCopy} /> {t.systems.approved}</label>
      <label><input type="checkbox" bind:checked={setup.isWorkingCopy} disabled={setup.isApprovedOnly} /> {t.systems.workingCopy}</label>
      <p class="quiet">{t.editing.sameSecret}</p>
    {/if}
    {#if problem}<p class="problem" role="alert">{problem}</p>{/if}
    <div class="buttons">
      <button class="primary" disabled={isBusy}>{t.event.add}</button>
      <button type="button" onclick={close}>{t.event.leave}</button>
    </div>
  </form>
</Dialog>
