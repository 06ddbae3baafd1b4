<!-- The decisions that this user can make on a request, or the reason that they cannot approve it. -->
<script lang="ts">
  import { untrack } from 'svelte';
  import { isPolicy } from '../calendar/effective';
  import { isRepeated } from '../lib/clicks';
  import { directory } from '../lib/directory.svelte';
  import ReasonField from '../lib/ReasonField.svelte';
  import { login } from '../lib/session.svelte';
  import type { Conflict, Policy } from '../lib/types';
  import { signer } from '../views/said';
  import { adoptedOf, isUnadopted } from './amendments';
  import { propose, withdraw } from './decisions';
  import { requestName } from './differences';
  import { forms } from './forms.svelte';
  import { authorsOf, describeBlocks, isApprover, isOwn, mayApprove, mayApprovePart, mayPropose, obstacleOf, proposalsOf, type Proposal } from './pending';
  import type { Draft } from './proposal';
  import { pendingStayOf, type Stay } from './stays';
  import { t } from './texts';

  interface Props {
    policy: Policy;
    conflicts: Conflict[];
    /** False until the user has read the current version. */
    isRead: boolean;
    isBusy: boolean;
    /** Whether the four-eyes rule bars every approver. */
    isDeadlocked: boolean;
    /** The reason for the next approval. */
    reason: string;
    approve: (only?: Proposal) => void;
    reject: () => void;
    discard: (whose: 'own' | 'all') => void;
    edit: (draft: Draft) => void;
    saved: (isRequest: boolean) => Promise<void>;
    /** Runs any other action. */
    decide: (action: () => Promise<boolean>) => void;
  }
  let { policy, conflicts, isRead, isBusy, isDeadlocked, reason = $bindable(), approve, reject, discard, edit, saved, decide }: Props = $props();

  const approvers = $derived(directory.offices.filter(({ roles }) => roles.includes('approver')));
  const proposals = $derived(isPolicy(policy.content) ? proposalsOf(policy.pending_changes) : []);
  const count = $derived(proposals.length);
  const mayReject = $derived(policy.may?.includes('reject'));
  const blocked = $derived(describeBlocks(conflicts) || (policy.outdated_amendment && t.review.resolveFirst(requestName(policy.outdated_amendment))));
  /** An approver who has withdrawn their own change still cannot sign the whole working copy, but can sign the change that remains. */
  const remaining = $derived(count === 1 && !policy.may?.includes('approve') ? proposals.find((proposal) => mayApprovePart(policy, proposal)) : undefined);
  const isApprovable = $derived(!blocked && Boolean(mayApprove(policy) || remaining));
  /** An approver who wrote one of several changes can still approve the others. */
  const mayApproveOne = $derived(count > 1 && proposals.some((proposal) => mayApprovePart(policy, proposal) && !obstacleOf(proposal, proposals, conflicts)));
  const mayGiveReason = $derived(isApprovable || mayApproveOne);
  const hasTypedReason = untrack(() => reason !== '');
  const isAuthor = $derived(authorsOf(policy).some(isOwn));
  const maySendBack = $derived(mayReject && count < 2 && !policy.disputed && conflicts.length === 0 && !authorsOf(policy).every(isOwn));
  /** Ending only the proposal of a change would leave the change on the approvers' lists. */
  const isDiscardable = $derived(policy.changed && adoptedOf(policy) !== undefined);
  const hasOwnChange = $derived(Boolean(policy.rights?.own_changes.length));
  /** The policy's form has no fields for a stay. */
  const stay = $derived(pendingStayOf(policy));
  let stayAct = $state.raw<{ act: 'edit' | 'sendBack'; stay: Stay }>();
  // A disabled button would not get the focus back from its dialog.
  const whenIdle = (action: () => void) => (click: MouseEvent) => isBusy || isRepeated(click) || action();

  /** The node's conditions for an approval, in its order. The four-eyes rule is the one that remains. */
  function obstacle(): string {
    if (blocked) return blocked;
    if (policy.rights?.missing_role === 'office') return t.review.notApproverOffice;
    if (!isApprover(policy)) return t.review.notApprover;
    const isPublished = policy.approved.length === 0 && !isUnadopted(policy);
    const rule = isAuthor ? t.problems['four-eyes'] : isPublished ? t.review.wrotePublished : t.review.wrotePart;
    return login.isUser ? rule! : `${rule} ${t.review.sharedAccount}`;
  }
</script>

<section class="card decision" aria-labelledby="decision">
  <h2 id="decision" tabindex="-1">{t.review.decision}</h2>
  {#if policy.retracted_by}<p class="note">{t.sendBack.retracted(signer(policy.retracted_by))}</p>{/if}
  {#if isApprovable}
    <p class="quiet">{count > 1 ? t.review.approvesAll(count) : policy.changed ? t.authoring.approvesChange : t.policies.signs}</p>
    {#if conflicts.length > 0}<p>{t.review.hasConflict}</p>{/if}
  {:else if mayApproveOne && !blocked}
    <p>{t.sendBack.ownPart}</p>
  {:else if isDeadlocked && !blocked}
    <p><strong>{t.sendBack.deadlock}</strong></p>
    <p>{obstacle()}</p>
    <p>{policy.take_over ? t.sendBack.mayTakeOver : t.sendBack.wayOut}</p>
  {:else if directory.status.value}
    {#if approvers.length > 0 && !blocked}<p><strong>{(isApprover(policy) ? t.review.waitsForOther : t.policies.waitsFor)(approvers.map(({ name }) => name).join(', '))}</strong></p>{/if}
    <p>{obstacle()}</p>
  {/if}
  <div class={['buttons verdicts', { pinned: isApprovable && conflicts.length === 0 }]}>
    {#if isApprovable}<button type="button" class={{ primary: count < 2 && conflicts.length === 0 && !policy.disputed && !policy.retracted_by }} disabled={!isRead && !isBusy} aria-disabled={isBusy} onclick={whenIdle(() => approve(remaining))}>{count > 1 ? t.review.approveAll : t.policies.sign}</button>{/if}
    {#if mayReject}<button type="button" class="danger" disabled={!isRead && !isBusy} aria-disabled={isBusy} onclick={whenIdle(reject)}>{count > 1 ? t.review.rejectAll : t.rejection.reject}…</button>{/if}
  </div>
  {#if mayGiveReason}<details open={hasTypedReason}><summary class="quiet">{t.needs.addReason}</summary><ReasonField bind:reason /></details>{/if}
  {#if isApprovable && !isRead && !isBusy}<p class="quiet">{t.review.readFirst}</p>{/if}
  <div class="buttons others">
    {#if maySendBack && forms.loaded}<button type="button" class="small" onclick={() => (stay ? (stayAct = { act: 'sendBack', stay }) : edit(forms.loaded!.correctionOf(policy)))}>{t.sendBack.correct}</button>{/if}
    {#if isAuthor || !mayApprove(policy)}
      {#if forms.loaded}<button type="button" class="small" onclick={() => (stay ? (stayAct = { act: 'edit', stay }) : edit(forms.loaded!.pendingDraftOf(policy)))}>{t.authoring.edit}</button>{/if}
      {#if policy.take_over || mayPropose(policy)}<button type="button" class={['small', { primary: isDeadlocked && policy.take_over }]} aria-disabled={isBusy} onclick={whenIdle(() => decide(() => propose(policy)))}>{mayPropose(policy) ? t.policies.propose : `${t.sendBack.takeOver}…`}</button>{/if}
    {/if}
    {#if isDiscardable}
      {#if hasOwnChange || !mayReject}<button type="button" class="small" aria-disabled={isBusy} onclick={whenIdle(() => discard(hasOwnChange ? 'own' : 'all'))}>{hasOwnChange ? t.withdrawal.request.button : t.policies.drop}</button>{/if}
    {:else if policy.rights?.retract}
      <button type="button" class="small" aria-disabled={isBusy} onclick={whenIdle(() => decide(() => withdraw(policy, 'request')))}>{t.withdrawal.request.button}</button>
    {/if}
  </div>
</section>
{#if stayAct && forms.loaded}<forms.loaded.StayDialog {policy} {...stayAct} close={() => (stayAct = undefined)} {saved} />{/if}
