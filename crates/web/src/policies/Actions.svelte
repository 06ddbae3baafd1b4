<!-- The Change button, and a menu of the other actions that this user can take on a policy. -->
<script lang="ts">
  import { route } from '../lib/route.svelte';
  import { t } from '../lib/texts';
  import type { Policy } from '../lib/types';
  import { amendmentsOf, isUnadopted } from './amendments';
  import { removeAmendment } from './removal';
  import { datesOf } from './dates';
  import { propose, withdraw } from './decisions';
  import NewPolicy from './NewPolicy.svelte';
  import { awaitsDecision, mayApprove, mayPropose } from './pending';
  import { canAmend, draftOf, type Draft } from './proposal';
  import { attempt, savePolicy } from './requests';
  import StayDialog from './StayDialog.svelte';
  import { suspendedOn, type Stay } from './stays';

  interface Props {
    policy: Policy;
    /** The day that the reader picked, if any. */
    day: string | undefined;
    edit: (draft: Draft) => void;
    saved: (isRequest: boolean) => Promise<void>;
  }
  let { policy, day, edit, saved }: Props = $props();
  const id = $props.id();

  const MENU_WIDTH = 250;
  let dialog = $state<'suspend' | 'resume' | 'replace' | null>(null);
  const close = () => (dialog = null);
  let opener = $state<HTMLElement>();
  let menu = $state<HTMLElement>();

  const isDraft = $derived(canAmend(policy) && isUnadopted(policy));
  const isDated = $derived(canAmend(policy) && !isUnadopted(policy));
  const isDiscarded = $derived(isDraft && policy.content.status === 'cancelled');
  const isUnsubmitted = $derived(mayPropose(policy) && !awaitsDecision(policy));
  const amendments = $derived(amendmentsOf(policy.content));
  const [shownDay, shown] = $derived(amendments.filter(([from]) => from <= (day ?? policy.terms?.on ?? '')).at(-1) ?? []);
  const lastStay = $derived(amendments.map(([, fields]) => fields['fasti:suspended']).filter((stay) => stay !== undefined).at(-1));
  const maySuspend = $derived(policy.rights?.suspend);

  const restore = () => attempt(() => savePolicy(policy, { type: 'policy_start', terms: { start_date: datesOf(policy.content).start } }), t.authoring.saved(policy.title));
  const items = $derived.by(() => {
    const all: [isOffered: unknown, label: string, run: () => unknown, isDanger?: boolean][] = [
      [isUnsubmitted && !isDraft, t.policies.propose, () => propose(policy)],
      [mayApprove(policy) && !awaitsDecision(policy), t.review.open, () => route.go('policies', route.parts[1]!, 'review')],
      [isDated && maySuspend && lastStay, `${t.authoring.resume}…`, () => (dialog = 'resume')],
      [isDated && maySuspend, `${t.authoring.suspend}…`, () => (dialog = 'suspend')],
      [isDated, `${t.authoring.replace}…`, () => (dialog = 'replace')],
      [isDated && shown && (maySuspend || !('fasti:suspended' in shown)), `${t.authoring.remove}…`, async () => (await removeAmendment(policy, shownDay!)) && saved(true), true],
      [isDraft && !isDiscarded && policy.proposed.length === 0, t.authoring.discard, () => attempt(() => savePolicy(policy, { type: 'policy_cancel', terms: {} }), t.authoring.discarded), true],
      [policy.rights?.revoke, `${t.withdrawal.policy.button}…`, () => withdraw(policy, 'policy'), true],
    ];
    return all.filter(([isOffered]) => isOffered);
  });

  /** A stay begins today, at the offices that are suspended already. */
  function newStay(suspends: boolean): Stay {
    const from = policy.terms!.on;
    return { from, last: '', suspended: suspends && (suspendedOn(policy.content, from) || true) };
  }

  function place() {
    const { bottom, right } = opener!.getBoundingClientRect();
    Object.assign(menu!.style, { width: `${MENU_WIDTH}px`, top: `${bottom + scrollY + 4}px`, left: `${Math.max(8, right - MENU_WIDTH)}px` });
  }

  function choose(run: () => unknown) {
    menu!.hidePopover();
    opener!.focus();
    run();
  }
</script>

<svelte:window onresize={() => menu && place()} />

<div class="buttons screen">
  {#if isDiscarded}<button type="button" onclick={restore}>{t.authoring.restore}</button>
  {:else}<button type="button" onclick={() => edit(draftOf(policy, isDated ? day : undefined))}>{isDraft ? t.authoring.edit : t.policies.change}</button>{/if}
  {#if isDraft && isUnsubmitted}<button type="button" class="primary" onclick={() => propose(policy)}>{t.policies.propose}</button>{/if}
  {#if items.length > 0}
    <button type="button" popovertarget={id} bind:this={opener}>{t.authoring.more} <span aria-hidden="true">▾</span></button>
    <div {id} popover class="menu actions" bind:this={menu} onbeforetoggle={place}>
      {#each items as [, label, run, isDanger] (label)}<button type="button" class={['plain', { danger: isDanger }]} onclick={() => choose(run)}>{label}</button>{/each}
      {#if isDated && maySuspend === false && policy.created_by}<span class="quiet">{t.authoring.askToSuspend(policy.created_by)}</span>{/if}
    </div>
  {/if}
</div>
{#if dialog === 'replace'}<NewPolicy predecessor={policy} {close} />{:else if dialog}<StayDialog {policy} stay={newStay(dialog === 'suspend')} {close} {saved} />{/if}
