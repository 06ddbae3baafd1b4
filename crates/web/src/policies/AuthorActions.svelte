<!-- The ways in which an author can change a policy. -->
<script lang="ts">
  import { t } from '../lib/texts';
  import type { Policy } from '../lib/types';
  import { adoptedOf, amendedDay, amendmentsOf, isUnadopted } from './amendments';
  import { removeAmendment } from './carry';
  import { datesOf } from './dates';
  import NewPolicy from './NewPolicy.svelte';
  import { canAmend, draftOf, type Draft } from './proposal';
  import { attempt, update } from './requests';
  import StayDialog from './StayDialog.svelte';

  /** `day` is the day that the reader picked, if any. */
  let { policy, day, edit }: { policy: Policy; day: string | undefined; edit: (draft: Draft) => void } = $props();

  let dialog = $state<'suspend' | 'resume' | 'replace' | null>(null);
  const close = () => (dialog = null);
  const amendments = $derived(amendmentsOf(policy.content));
  const periodOf = (day: string) => amendments.filter(([from]) => from <= day).at(-1)?.[0];
  const picked = $derived(day && periodOf(day));
  const pending = $derived(policy.changed && amendedDay((adoptedOf(policy) ?? policy).content, policy.content));
  const lastStay = $derived(amendments.map(([, fields]) => fields['fasti:suspended']).filter((stay) => stay !== undefined).at(-1));
  const isDiscarded = $derived(policy.content.status === 'cancelled');

  /** A change without a date corrects today's terms, so another period is corrected from its first day. */
  function correct() {
    const from = day && picked !== periodOf(policy.terms!.on) ? picked || datesOf(policy.content).start : undefined;
    edit({ ...draftOf(policy, from), isAmendment: false });
  }

  async function discardOrRestore(seen: Policy) {
    if (isDiscarded) await attempt(() => update(seen, { start_date: datesOf(seen.content).start }, 'policy_start'), t.authoring.saved(seen.title));
    else await attempt(() => update(seen, {}, 'policy_cancel'), t.authoring.discarded);
  }
</script>

<div class="buttons screen">
  {#if !canAmend(policy)}
    <button type="button" onclick={() => edit(draftOf(policy))}>{t.policies.change}</button>
  {:else if isUnadopted(policy)}
    {#if !isDiscarded}<button type="button" onclick={() => edit(draftOf(policy))}>{t.authoring.edit}</button>{/if}
    {#if policy.proposed.length === 0}<button type="button" onclick={() => discardOrRestore(policy)}>{isDiscarded ? t.authoring.restore : t.authoring.discard}</button>{/if}
  {:else}
    {#if pending}<button type="button" onclick={() => edit({ ...draftOf(policy, pending), amendment: pending })}>{t.authoring.editPending}</button>{/if}
    <button type="button" onclick={() => edit(draftOf(policy, day ?? ''))}>{t.authoring.amend}</button>
    <button type="button" onclick={correct}>{t.authoring.correct}</button>
    {#if lastStay}<button type="button" onclick={() => (dialog = 'resume')}>{t.authoring.resume}…</button>{/if}
    <button type="button" onclick={() => (dialog = 'suspend')}>{t.authoring.suspend}…</button>
    <button type="button" onclick={() => (dialog = 'replace')}>{t.authoring.replace}…</button>
    {#if picked}<button type="button" class="danger" onclick={() => removeAmendment(policy, picked)}>{t.authoring.remove}</button>{/if}
  {/if}
</div>
{#if dialog === 'replace'}<NewPolicy predecessor={policy} {close} />{:else if dialog}<StayDialog {policy} suspends={dialog === 'suspend'} {close} />{/if}
