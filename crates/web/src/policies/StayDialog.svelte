<!-- Proposes to suspend a policy or to resume it. It also edits such a request, or corrects it and sends it back. -->
<script lang="ts">
  import { untrack } from 'svelte';
  import { explain, inTurn } from '../lib/api';
  import Dialog from '../lib/Dialog.svelte';
  import { notices } from '../lib/notices.svelte';
  import { isSame } from '../lib/patch';
  import ReasonField from '../lib/ReasonField.svelte';
  import { Declined } from '../lib/surprises';
  import type { Policy } from '../lib/types';
  import AudienceFields from './AudienceFields.svelte';
  import DayZone from './DayZone.svelte';
  import { isStale, savePolicy } from './requests';
  import { sendBackWith } from './sendBack';
  import { suspendedOn, termsOf, type Stay } from './stays';
  import { t } from './texts';

  interface Props {
    policy: Policy;
    /** The values that the form starts with. */
    stay: Stay;
    /** `edit` and `sendBack` replace the pending stay. */
    act?: 'add' | 'edit' | 'sendBack';
    close: () => void;
    saved: (isRequest: boolean) => Promise<void>;
  }
  let props: Props = $props();
  const { stay: initial, act = 'add', close, saved } = untrack(() => ({ ...props }));
  const id = $props.id();

  const suspends = initial.suspended !== false;
  let seen = $state.raw(untrack(() => props.policy));
  let from = $state(initial.from);
  let last = $state(initial.last);
  let offices = $state(Array.isArray(initial.suspended) ? initial.suspended : null);
  let reason = $state<string>();
  let problem = $state<string | null>(null);
  let isBusy = $state(false);

  function save() {
    const stay = { from, last, suspended: suspends && ($state.snapshot(offices) ?? true) };
    const edits = act !== 'add' && isSame(stay, initial) ? {} : { terms: termsOf(seen, stay, act !== 'add') };
    if (act === 'sendBack') return sendBackWith(seen, edits, reason);
    if (act === 'add' && !suspends && !suspendedOn(seen.content, from)) throw new Error(t.authoring.notSuspended);
    return savePolicy(seen, { ...edits, then: 'propose', reason });
  }

  async function submit(event: SubmitEvent) {
    event.preventDefault();
    if (isBusy) return;
    [isBusy, problem] = [true, null];
    try {
      await inTurn(save);
      notices.tell((act === 'sendBack' ? t.sendBack.sent : t.policies.proposed)(seen.title));
      close();
      await saved(act !== 'sendBack');
    } catch (error) {
      if (!(error instanceof Declined)) problem = isStale(error) ? t.policies.stale : explain(error);
      // A new stay can be sent again. The others are about a request that has changed.
      if (isStale(error) && act === 'add') seen = props.policy;
    }
    isBusy = false;
  }
</script>

<Dialog title={suspends ? t.authoring.suspend : t.authoring.resume} {close}>
  <form class="policy-form" aria-busy={isBusy} onsubmit={submit}>
    <p>{suspends ? t.authoring.suspends : t.authoring.resumes} {seen.changed && act === 'add' ? t.authoring.joins : ''}</p>
    <div class="stay-days">
      <label>{t.authoring.from} <input type="date" required bind:value={from} /></label>
      {#if suspends}<label>{t.policyForm.lastDayOfStay} <input type="date" min={from} aria-describedby={id} bind:value={last} /></label>{/if}
    </div>
    {#if suspends}<p {id} class="quiet">{t.policyForm.openEndedStay}</p>{/if}
    <DayZone />
    {#if suspends}<AudienceFields bind:offices legend={t.timeline.suspendedAt} />{/if}
    <ReasonField bind:reason />
    {#if problem}<p class="problem" role="alert">{problem}</p>{/if}
    <div class="buttons">
      <button class="primary">{act === 'sendBack' ? t.sendBack.submit : t.policies.send}</button>
      <button type="button" onclick={close}>{t.policies.cancel}</button>
    </div>
  </form>
</Dialog>
