<!-- A policy's rejected and discarded changes, which authors can revise. -->
<script lang="ts">
  import { isPolicy } from '../calendar/effective';
  import { explain } from '../lib/api';
  import { login } from '../lib/session.svelte';
  import type { CalendarEvent, Policy } from '../lib/types';
  import { adoptedOf, isUnadopted } from './amendments';
  import Changes from './Changes.svelte';
  import Correction from './Correction.svelte';
  import { propose } from './decisions';
  import { differencesOfEvents, requestName } from './differences';
  import Differences from './Differences.svelte';
  import { forms } from './forms.svelte';
  import { isOwn } from './pending';
  import type { Draft } from './proposal';
  import Rejections from './Rejections.svelte';
  import type { Revision } from './revisions';
  import type { Stay } from './stays';
  import { t } from './texts';

  let { policy, edit, saved }: { policy: Policy; edit: (draft: Draft) => void; saved: (isRequest: boolean) => Promise<void> } = $props();

  let revisedStay = $state.raw<Stay>();

  async function revise({ day, draft, stay }: Revision) {
    if (draft) edit(draft);
    else if (stay) revisedStay = stay;
    else if (await forms.loaded?.removeAmendment(policy, day)) await saved(true);
  }
</script>

{#snippet work(title: string, entry: string | undefined, content: CalendarEvent)}
  {#if login.mayEdit && entry}
    <details class="screen">
      <summary>{title}</summary>
      {#if isPolicy(policy.content)}<Changes {policy} query={{ entry }} />{:else}<Differences changes={differencesOfEvents((adoptedOf(policy) ?? policy).content, content)} />{/if}
    </details>
  {/if}
  {#if login.mayEdit && !isUnadopted(policy) && forms.loaded}
    {#await forms.loaded.revisionsOf(policy, content) then revisions}
      <div class="buttons screen">
        {#each revisions as revision, index (index)}
          <button type="button" class="small" onclick={() => revise(revision)}>{t.authoring.revise}{revisions.length > 1 || policy.changed ? `: ${requestName(revision.day)}` : ''}</button>
        {/each}
      </div>
    {:catch error}
      <p class="problem screen" role="alert">{explain(error)}</p>
    {/await}
  {/if}
{/snippet}

<Rejections {policy} isCanceled={(policy.terms?.standing ?? 'cancelled') === 'cancelled'} isChange={adoptedOf(policy) !== undefined || !['draft', 'cancelled'].includes(policy.terms?.standing ?? 'draft')}>
  {#snippet details({ by, content })}
    {#if login.mayEdit && isPolicy(policy.content)}<Correction {policy} rejection={by} />{/if}
    {@render work(t.rejection.showChange, by.entry, content)}
  {/snippet}
</Rejections>
{#if policy.stage === 'rejected' && policy.take_over && !policy.rejected?.some(({ by }) => isOwn(by))}
  <p class="screen"><button type="button" class="primary" onclick={async () => (await propose(policy)) && saved(true)}>{t.sendBack.takeOver}…</button></p>
{/if}
{#each login.mayEdit ? (policy.discarded ?? []) : [] as { version, content, by } (version)}
  <div class="rejection screen">{@render work(t.rejection.discarded, by[0]?.entry, content)}</div>
{/each}
{#if revisedStay && forms.loaded}<forms.loaded.StayDialog {policy} stay={revisedStay} close={() => (revisedStay = undefined)} {saved} />{/if}
