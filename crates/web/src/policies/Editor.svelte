<!-- Edits a draft, or writes a correction or an amendment. -->
<script lang="ts">
  import { isPolicy } from '../calendar/effective';
  import { explain, inTurn } from '../lib/api';
  import { notices } from '../lib/notices.svelte';
  import { isSame } from '../lib/patch';
  import ReasonField from '../lib/ReasonField.svelte';
  import { Declined } from '../lib/surprises';
  import { t } from '../lib/texts';
  import { isDay } from '../lib/time';
  import type { Policy } from '../lib/types';
  import { isUnadopted } from './amendments';
  import { formOf } from './form';
  import type { Clash, Side } from './merge';
  import PolicyFields from './PolicyFields.svelte';
  import { canAmend, draftOf, firstDayOf, save, type Draft } from './proposal';
  import { isStale } from './requests';

  let { policy, draft = $bindable(), saved, cancel }: { policy: Policy; draft: Draft; saved: () => Promise<void>; cancel: () => void } = $props();
  const id = $props.id();

  const isDated = $derived(canAmend(policy) && !isUnadopted(policy));
  const hasOtherTerms = $derived(!isSame(formOf(draft.seen.event), draftOf(policy, draft.amendment ?? draft.from).form));
  let clashes = $state.raw<Clash[]>([]);
  const choices = $state<Record<string, Side>>({});
  let problem = $state<string | null>(null);
  let isBusy = $state(false);

  /** An untouched form shows that day's terms. Otherwise, saving merges the edits into them. */
  function setDay(from: string) {
    draft.from = from;
    if (draft.amendment || (from !== '' && !isDay(from)) || !isSame(draft.form, formOf(draft.seen.event))) return;
    const { seen, form } = draftOf(policy, from);
    [draft.seen, draft.form] = [seen, form];
  }

  async function submit(event: SubmitEvent) {
    event.preventDefault();
    const [current, wanted, submits] = [policy, $state.snapshot(draft) as Draft, event.submitter?.id !== `${id}-draft`];
    [isBusy, problem] = [true, null];
    try {
      clashes = await inTurn(() => save(current, wanted, choices, submits));
      if (clashes.length > 0) return;
      await saved();
      notices.tell((submits ? t.policies.proposed : t.authoring.saved)(wanted.form.title));
    } catch (error) {
      if (!(error instanceof Declined)) problem = isStale(error) ? t.policies.stale : explain(error);
    } finally {
      isBusy = false;
    }
  }
</script>

<p class="quiet">{policy.policy}</p>
<h1 id="title">{isUnadopted(policy) ? t.authoring.editing : !isDated ? t.policies.change : draft.isAmendment ? t.authoring.amending : t.authoring.correcting}</h1>
{#if !isUnadopted(policy) && (isDated || policy.approved.length > 0)}<p class="quiet">{t.policies.staysInForce} {policy.changed ? t.authoring.joins : ''}</p>{/if}
<form class="policy-form" inert={isBusy} onsubmit={submit} {@attach (form) => form.querySelector('input')?.focus()}>
  {#if isDated}
    <label>{t.timeline.appliesFrom} <input type="date" required={draft.isAmendment} aria-describedby="{id}-from" bind:value={() => firstDayOf(draft, policy), setDay} /></label>
    <p id="{id}-from" class="quiet">{draft.isAmendment ? t.authoring.amends : t.authoring.corrects} {t.authoring.undated}</p>
    {#if hasOtherTerms && !isBusy}<p class="note">{t.authoring.otherTerms}</p>{/if}
  {/if}
  <PolicyFields bind:form={draft.form} hasTerms={isPolicy(policy.content)} isAdopted={!isUnadopted(policy)} />
  <ReasonField bind:reason={draft.reason} />
  {#if !isBusy && (problem || clashes.length > 0)}<p class="problem" role="alert" tabindex="-1" {@attach (alert) => alert.focus()}>{problem ?? t.authoring.clash}</p>{/if}
  {#each clashes as clash, index (clash.key)}
    <fieldset class="clash">
      <legend>{clash.name}</legend>
      {#each ['mine', 'theirs'] as const as side (side)}
        <label><input type="radio" name="{id}-{index}" checked={choices[clash.key] === side} onchange={() => (choices[clash.key] = side)} /> <strong>{t.authoring[side]}</strong> <span>{clash[side]}</span></label>
      {/each}
    </fieldset>
  {/each}
  <div class="buttons">
    {#if canAmend(policy) && isUnadopted(policy) && policy.proposed.length === 0}<button id="{id}-draft">{t.authoring.saveDraft}</button>{/if}
    <button class="primary">{t.policies.send}</button>
    <button type="button" onclick={cancel}>{t.policies.cancel}</button>
  </div>
</form>
