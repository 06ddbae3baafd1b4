<!-- The content of a review: the reasons, each pending change or else the whole text, and the effects of an approval. -->
<script lang="ts">
  import { isPolicy } from '../calendar/effective';
  import type { Effect, Effects, HistoryEntry, PolicyReview, Signature } from '../lib/answers';
  import { isRepeated } from '../lib/clicks';
  import { reading } from '../lib/read.svelte';
  import { href, route } from '../lib/route.svelte';
  import { readable } from '../lib/surprises';
  import { t } from '../lib/texts';
  import { atMoment, atWall, isDay } from '../lib/time';
  import type { Conflict, Policy } from '../lib/types';
  import { signer } from '../views/said';
  import { adoptedOf, contentOn } from './amendments';
  import Changes from './Changes.svelte';
  import { datesOf } from './dates';
  import DayZone from './DayZone.svelte';
  import Details from './Details.svelte';
  import { differencesOf, differencesOfTerms, requestName } from './differences';
  import Differences from './Differences.svelte';
  import { isForEditOrProposal, isOwn, lastReview, mayApprovePart, obstacleOf, proposalsOf, type Proposal } from './pending';
  import Periods from './Periods.svelte';
  import Reasons from './Reasons.svelte';
  import { pathOf } from './requests';
  import { listOf } from './schedule';
  import Terms from './Terms.svelte';
  import { daysOf } from './text';

  interface Props {
    policy: Policy;
    conflicts: Conflict[];
    history: HistoryEntry[];
    /** False until the user has read the current version. */
    isRead: boolean;
    isBusy: boolean;
    approve: (only: Proposal) => void;
    reject: (only: Proposal) => void;
  }
  let { policy, conflicts, history, isRead, isBusy, approve, reject }: Props = $props();
  const id = $props.id();

  const adopted = $derived(policy.changed ? adoptedOf(policy)?.content : undefined);
  const hasEffects = $derived(isPolicy(policy.content));
  const proposals = $derived(hasEffects ? proposalsOf(policy.pending_changes) : []);
  const last = $derived(hasEffects ? lastReview(history) : undefined);
  const isCancellation = $derived(policy.content.status === 'cancelled' && adopted?.status !== 'cancelled');
  const replaces = $derived(policy.content['fasti:policy']?.replaces);
  const review = reading(() => `${pathOf(policy)}/review`, (answer: PolicyReview) => answer);
  const groups = $derived.by(() => {
    const byDueDate: Record<string, PolicyReview['sign_offs']> = {};
    for (const owed of review.value?.sign_offs ?? []) (byDueDate[`${owed.request} ${owed.due}`] ??= []).push(owed);
    return Object.values(byDueDate);
  });

  const authors = (all: Signature[]) => listOf(all.map((by) => `${signer(by)}, ${atMoment(by.time)}`));
  const reasons = $derived(policy.reasons?.filter((reason) => isForEditOrProposal(reason, policy)) ?? []);
  const isTerm = ({ kind }: Effect) => kind === 'term';
  /** New duties are listed below, with all sign-offs that will be due. */
  const isNoNewDuty = ({ kind, before }: Effect) => kind !== 'duty' || before !== null;

  /** Several changes each list their own effects. */
  const isOneChange = $derived(adopted !== undefined && hasEffects && proposals.length < 2);
  const comparison = reading(() => isOneChange && `${pathOf(policy)}/compare?values=true`, (answer: Effects) => answer.effects?.filter((effect) => !isTerm(effect) && isNoNewDuty(effect)));
  const sideEffects = $derived(isOneChange && comparison.askedAt > 0 ? differencesOf(comparison.value ?? [], policy.policy, datesOf(policy.content).start) : []);
  const collisions = $derived(readable(review.value?.collisions ?? []));
  const problem = $derived(review.problem ?? (isOneChange && comparison.problem));
</script>

{#key policy.version}
  {#if reasons.length > 0}
    <section class="review" aria-labelledby="{id}-reasons">
      <header><h2 id="{id}-reasons">{t.rejection.reason}</h2></header>
      <Reasons {reasons} />
    </section>
  {/if}
  {#if last}
    <details class="review screen" open={isOwn(last.rejection) || !adopted}>
      <summary><strong>{isOwn(last.rejection) ? t.review.sinceYours : t.review.sinceLast}</strong> <span class="quiet">{t.rejection.rejectedBy(signer(last.rejection), atMoment(last.rejection.time))}</span></summary>
      <Changes {policy} query={{ from: last.entry }} shows={isTerm} />
    </details>
  {/if}
  <div class="changes">
    {#if adopted}
      <section class="review" aria-labelledby={id}>
        <header>
          <h2 {id}>{t.review.changes}</h2>
          <a href={href('policies', route.parts[1]!, 'proposed')}>{t.reading.readProposed}</a>
        </header>
        {#if proposals.length > 1}
          {#each proposals as proposal, index (proposal.names.join())}
            <div class="proposal" role="group" aria-labelledby="{id}-{index}">
              <h3 id="{id}-{index}">{proposal.title} <span class="quiet">{isCancellation && proposal.names.includes('fasti:status') ? t.policies.cancellationBy(authors(proposal.by)) : authors(proposal.by)}</span></h3>
              <Changes {policy} query={{ only: JSON.stringify(proposal.names) }} shows={isNoNewDuty} />
              {#if policy.may?.includes('reject')}
                {const obstacle = $derived(obstacleOf(proposal, proposals, conflicts))}
                {#if obstacle}<p class="note screen">{obstacle}</p>{/if}
                <div class="buttons screen">
                  {#if !obstacle && mayApprovePart(policy, proposal)}<button type="button" class={['small', { primary: conflicts.length === 0 }]} disabled={!isRead && !isBusy} aria-disabled={isBusy} onclick={(click) => isBusy || isRepeated(click) || approve(proposal)}>{t.review.approveOne}</button>{/if}
                  <button type="button" class="danger small" disabled={!isRead && !isBusy} aria-disabled={isBusy} onclick={() => isBusy || reject(proposal)}>{t.review.rejectOne}…</button>
                </div>
              {/if}
            </div>
          {/each}
        {:else}
          {#if isCancellation && policy.changed_by?.length}<p>{t.policies.cancellationBy(authors(policy.changed_by))}</p>{/if}
          {#if hasEffects}<Changes {policy} query={{}} shows={isTerm} />{:else}<Differences changes={differencesOfTerms(policy.changed_terms ?? [])} />{/if}
        {/if}
      </section>
    {/if}
    {#if typeof replaces === 'string' && replaces !== adopted?.['fasti:policy']?.replaces}
      <section class="review" aria-labelledby="{id}-predecessor">
        <header><h2 id="{id}-predecessor">{t.review.sincePredecessor(replaces)}</h2></header>
        <p>{t.authoring.replacing(replaces)}</p>
        <Changes {policy} query={{ against: replaces }} shows={(effect) => isTerm(effect) && effect.field !== 'fasti:replaces'} />
      </section>
    {/if}
    {#if !adopted}
      {const content = $derived(contentOn(policy.content, ''))}
      <section class="review" aria-labelledby={id}>
        <header><h2 {id}>{t.review.wholeVersion}</h2> <span class="quiet">{daysOf(content)}</span></header>
        <Details {content} />
        <Terms {content} level={3} />
        {#if policy.terms}<Periods periods={policy.terms.timeline} content={policy.content} day={policy.terms.on} />{/if}
      </section>
    {/if}
    {#if hasEffects}<DayZone />{/if}
    {#if problem}<p class="problem" role="alert">{problem}</p>{/if}
    {#if review.value?.version === policy.version && sideEffects.length + collisions.length + groups.length > 0}
      <section class="review" aria-labelledby="{id}-effects">
        <header><h2 id="{id}-effects">{t.review.effects}</h2></header>
        <Differences changes={sideEffects} />
        {#each collisions as text (text)}<p class="note warn">{text}</p>{/each}
        {#each groups as group, index (index)}
          {const { request, due, overdue } = $derived(group[0]!)}
          <p>
            {t.reading.owed(listOf(group.map(({ name }) => name)), atWall(due, true))}
            {#if isDay(request)}<span class="quiet">{requestName(request)}</span>{/if}
            {#if overdue}<span class="badge bad">{t.reading.alreadyOverdue}</span>{/if}
          </p>
        {/each}
      </section>
    {/if}
  </div>
{/key}
