<!-- Edits a draft, or changes an adopted policy. It first asks from when, which needs an answer only if terms changed. -->
<script lang="ts">
  import { untrack } from 'svelte';
  import { isPolicy } from '../calendar/effective';
  import { explain, inTurn } from '../lib/api';
  import { notices } from '../lib/notices.svelte';
  import { isSame } from '../lib/patch';
  import ReasonField from '../lib/ReasonField.svelte';
  import { href, route } from '../lib/route.svelte';
  import { Declined } from '../lib/surprises';
  import { atWall, isDay } from '../lib/time';
  import type { Policy } from '../lib/types';
  import { isUnadopted } from './amendments';
  import Clashes from './Clashes.svelte';
  import { formOf } from './form';
  import type { Clash, Side } from './merge';
  import PolicyFields from './PolicyFields.svelte';
  import { canAmend, draftOf, firstDayOf, needsDay, save, type Draft } from './proposal';
  import { isStale } from './requests';
  import { t } from './texts';

  let { policy, draft = $bindable(), saved, cancel }: { policy: Policy; draft: Draft; saved: (isRequest: boolean) => Promise<void>; cancel: () => void } = $props();
  const id = $props.id();

  const asksDay = $derived(canAmend(policy) && !isUnadopted(policy));
  const requiresDay = $derived(asksDay && needsDay(draft));
  const day = $derived(draft.amendment ?? firstDayOf(draft));
  const hasOtherTerms = $derived(isDay(day) && !isSame(formOf(draft.seen.event), draftOf(policy, day).form));
  /** Such an amendment would replace the original terms on all days. One that exists already can stay there. */
  const isBeforeFirstDay = $derived(requiresDay && draft.isAmendment && isDay(draft.from) && draft.from < draft.form.first && draft.from !== draft.amendment);
  const defaultDay = $derived([policy.terms?.on ?? '', draft.form.first].sort().at(-1));
  /** The period that the form was opened on. */
  const firstPeriod = untrack(() => draft.period);
  let clashes = $state.raw<Clash[]>([]);
  let choices = $state<Record<string, Side>>({});
  let problem = $state<string | null>(null);
  let isBusy = $state(false);

  function amendFrom(from: string | undefined) {
    [draft.isAmendment, draft.from] = [true, from];
    if (isDay(from)) showTermsOn(from);
  }

  function correct() {
    draft.isAmendment = false;
    showTermsOn(firstPeriod);
  }

  /** Until its first edit, the form follows the chosen day. */
  function showTermsOn(chosen: string | undefined) {
    const isEdited = draft.base || draft.amendment || !isSame($state.snapshot(draft.form), formOf(draft.seen.event));
    if (isEdited) return;
    const { seen, form, period } = draftOf(policy, chosen);
    Object.assign(draft, { seen, form, period });
  }

  async function submit(event: SubmitEvent) {
    event.preventDefault();
    const [current, wanted, submits] = [policy, $state.snapshot(draft) as Draft, event.submitter?.id !== `${id}-draft`];
    [isBusy, problem] = [true, null];
    try {
      clashes = await inTurn(() => save(current, wanted, choices, submits));
      if (clashes.length > 0) return;
      await saved(submits && !wanted.sendsBack);
      notices.tell((wanted.sendsBack ? t.sendBack.sent : submits ? t.policies.proposed : t.authoring.saved)(wanted.form.title));
    } catch (error) {
      if (!(error instanceof Declined)) problem = isStale(error) ? t.policies.stale : explain(error);
    } finally {
      isBusy = false;
    }
  }
</script>

<div class="editor">
  <h1 id="title">{isUnadopted(policy) ? t.authoring.editing : t.authoring.changing}</h1>
  {#if !isUnadopted(policy) && (canAmend(policy) || policy.approved.length > 0)}<p class="quiet">{t.policies.staysInForce} {policy.changed ? t.authoring.joins : ''} {#if policy.changed && route.parts[2] !== 'review'}<a href={href('policies', route.parts[1]!, 'review')}>{t.needs.read}</a>{/if}</p>{/if}
  <form class="policy-form change-form" inert={isBusy} onsubmit={submit} {@attach (form) => form.querySelector('input')?.focus()}>
    {#if asksDay}
      <fieldset class="from-when">
        <legend>{t.authoring.fromWhen}</legend>
        <div class="choices">
          {#if !draft.amendment}<label><input type="radio" name="{id}-when" required={requiresDay} aria-describedby="{id}-amends" checked={draft.isAmendment === true} onchange={() => amendFrom(draft.from || defaultDay)} /> {t.authoring.fromDate}</label>{/if}
          <input type="date" aria-label={t.timeline.appliesFrom} required={requiresDay && draft.isAmendment} min={isBeforeFirstDay ? draft.form.first : undefined} bind:value={() => draft.from, amendFrom} />
          <span id="{id}-amends" class="quiet">{t.authoring.amends}</span>
        </div>
        {#if !draft.amendment}
          <div class="choices">
            <label><input type="radio" name="{id}-when" required={requiresDay} aria-describedby="{id}-corrects" checked={draft.isAmendment === false} onchange={correct} /> {t.authoring.asCorrection}</label>
            <span id="{id}-corrects" class="quiet">{t.authoring.corrects}</span>
          </div>
        {/if}
        {#if isBeforeFirstDay}<p class="note warn" role="status">{t.policyForm.beforeFirstDay(atWall(draft.form.first, true))}</p>{/if}
        {#if hasOtherTerms && !isBusy}<p class="note">{t.authoring.otherTerms}</p>{/if}
      </fieldset>
    {/if}
    <ReasonField bind:reason={draft.reason} />
    <PolicyFields bind:form={draft.form} hasTerms={isPolicy(policy.content)} isAdopted={!isUnadopted(policy)} />
    {#if !isBusy && (problem || clashes.length > 0)}<p class="problem" role="alert" tabindex="-1" {@attach (alert) => alert.focus()}>{problem ?? t.authoring.clash}</p>{/if}
    {#if clashes.length > 0}<Clashes {policy} day={day || (policy.terms?.on ?? '')} {clashes} bind:choices />{/if}
    <div class="buttons save-bar">
      {#if canAmend(policy) && isUnadopted(policy) && policy.proposed.length === 0}<button id="{id}-draft">{t.authoring.saveDraft}</button>{/if}
      <button class="primary">{draft.sendsBack ? t.sendBack.submit : t.policies.send}</button>
      <button type="button" onclick={cancel}>{t.policies.cancel}</button>
    </div>
  </form>
</div>
