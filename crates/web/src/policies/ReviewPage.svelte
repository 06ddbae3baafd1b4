<!-- The review of a request: its reasons, changes and effects, with the decision beside them. After the decision, it leads to the next request. -->
<script lang="ts">
  import { untrack } from 'svelte';
  import { isPolicy } from '../calendar/effective';
  import { readConflicts } from '../conflicts/list.svelte';
  import { isOfVersions } from '../conflicts/summary';
  import type { DutyList, EventHistory } from '../lib/answers';
  import { segment, withQuery } from '../lib/api';
  import { reading } from '../lib/read.svelte';
  import { href, route } from '../lib/route.svelte';
  import { login } from '../lib/session.svelte';
  import { t } from '../lib/texts';
  import { typed } from '../lib/typed.svelte';
  import type { Policy } from '../lib/types';
  import { adoptedOf } from './amendments';
  import Changes from './Changes.svelte';
  import Conflicts from './Conflicts.svelte';
  import Decision from './Decision.svelte';
  import * as decisions from './decisions';
  import { awaitsDecision, describeRequest, isApprover, mayApprove, type Proposal, type Seen } from './pending';
  import type { Numbered } from './progress';
  import type { Draft } from './proposal';
  import RejectDialog from './RejectDialog.svelte';
  import { pathOf } from './requests';
  import Revert from './Revert.svelte';
  import Review from './Review.svelte';

  interface Props {
    policy: Policy;
    versions: Numbered[];
    edit: (draft: Draft) => void;
    saved: (isRequest: boolean) => Promise<void>;
    /** Returns the state of a review that is under way, or else keeps this one. */
    resume: (seen: Seen) => Seen;
    /** Reads the policy again. */
    refresh: () => Promise<void>;
  }
  let { policy, versions, edit, saved, resume, refresh }: Props = $props();

  const id = route.parts[1]!;
  const history = reading(() => login.mayEdit && withQuery(`/v1/events/${segment(policy.uid)}/history`, { limit: 100 }), (page: EventHistory) => page);
  const duties = reading(() => isApprover(policy) && '/v1/duties', (list: DutyList) => list.duties);
  const conflicts = readConflicts(() => policy.uid);
  const clashes = $derived(conflicts.all.filter((conflict) => !isOfVersions(conflict)));
  const queue = $derived(duties.value?.filter(({ kind, subject }) => kind === 'approve' && subject !== policy.policy) ?? []);
  const isDeadlocked = $derived(duties.value?.some(({ send_back, subject }) => send_back && subject === policy.policy) ?? false);

  const fresh = $state<Seen>({ version: untrack(() => policy.version), at: 0, entry: undefined });
  const seen = untrack(() => resume(fresh));
  const isRead = $derived(seen.version === policy.version);
  $effect(() => {
    if (isRead && history.askedAt > seen.at) seen.entry ??= history.value?.edits.at(-1)?.entry;
  });
  function acknowledge(version: string) {
    Object.assign(seen, { version, at: performance.now(), entry: undefined });
    setTimeout(() => history.again(), 1);
  }

  let isBusy = $state(false);
  /** The user's decision that ended the request. */
  let outcome = $state<'approved' | 'rejected'>();
  const isDone = $derived(outcome !== undefined && !awaitsDecision(policy));
  $effect(() => {
    if (!login.mayEdit || !(awaitsDecision(policy) || mayApprove(policy) || isBusy || outcome)) route.replace('policies', id);
    else if (awaitsDecision(policy)) outcome = undefined;
  });

  /** Without a `result`, the action ends the review without a decision. */
  async function decide(action: () => Promise<boolean>, result?: typeof outcome) {
    isBusy = true;
    const isMade = await action();
    if (isMade) await refresh();
    [isBusy, outcome] = [false, isMade ? result : undefined];
    if (isMade && !result && !awaitsDecision(policy) && route.parts[1] === id) route.replace('policies', id);
    else if (isMade) document.getElementById('decision')?.focus();
    return isMade;
  }

  const approvalReason = typed(`${untrack(() => pathOf(policy))}/approve`, '');
  async function approve(only?: Proposal): Promise<void> {
    const given = approvalReason.now.trim() || undefined;
    if (await decide(() => decisions.approve(policy, only, given), 'approved')) approvalReason.now = '';
  }

  /** The version, and the changes in it, for which the dialog is open. */
  let rejecting = $state.raw<{ seen: Policy; only: Proposal | undefined }>();
  const startRejecting = (only?: Proposal) => (rejecting = { seen: policy, only });
  const reason = typed(`${untrack(() => pathOf(policy))}/reject`, '');
  async function reject() {
    const { seen, only } = rejecting!;
    rejecting = undefined;
    if (await decide(() => decisions.reject(seen, only, reason.now, acknowledge), 'rejected')) reason.now = '';
  }

  /** What remains after the user's own discard is no update to them, unless they had not read the version before it. */
  function discard(whose: 'own' | 'all') {
    const remains = isRead ? acknowledge : () => {};
    void decide(() => decisions.discardChanges(policy, whose, remains));
  }

  /** The user's own choice is no update to them, but an update that they had not read stays one. */
  const afterChoice = (wasRead: boolean) => async () => {
    if (!isDone) document.getElementById('title')?.focus();
    await refresh();
    if (wasRead) acknowledge(policy.version);
  };
</script>

<div class="document">
  <header>
    <h1 id="title" tabindex="-1" {@attach (heading) => heading.focus()}>{policy.title || policy.policy}</h1>
    {#if !isDone && !policy.disputed}<p class="days">{describeRequest(policy)}</p>{/if}
  </header>
  <article aria-labelledby="title">
    {#if isDone}
      <section class="outcome" data-outcome={outcome} aria-labelledby="outcome">
        <h2 id="outcome" tabindex="-1" {@attach (heading) => heading.focus()}>{t.policies.stages[outcome!]}</h2>
        {#if duties.askedAt > 0}<p>{t.review.waiting(queue.length)}</p>{/if}
        <div class="buttons">
          {#if queue[0]}<a class="button primary" href={queue[0].link.slice(1)}>{t.review.next(queue[0].title || queue[0].subject)}</a>{/if}
          <a class="button" href={href('policies', id)}>{t.event.openPolicy}</a>
          {#if outcome === 'approved'}<Revert {policy} {versions} />{/if}
        </div>
      </section>
    {:else}
      {#if !isRead && !isBusy && policy.may?.some((action) => action === 'approve' || action === 'reject')}
        <section class="review update screen" aria-labelledby="update">
          <header><h2 id="update">{t.review.whileReading}</h2></header>
          <p role="alert">{t.policies.stale}</p>
          {#if seen.entry && isPolicy(policy.content)}{#key policy.version}<Changes {policy} query={{ from: seen.entry }} />{/key}{/if}
          <div class="buttons"><button type="button" onclick={() => (acknowledge(policy.version), document.getElementById('title')?.focus())}>{t.policies.haveRead}</button></div>
        </section>
      {/if}
      <Conflicts {policy} conflicts={conflicts.all.filter(({ kind }) => kind !== 'approval')} problem={conflicts.problem} resolved={afterChoice(isRead)} decide={(action) => decide(action, 'approved')} />
      <Review {policy} conflicts={clashes} history={history.value?.edits ?? []} {isRead} {isBusy} {approve} reject={startRejecting} />
    {/if}
  </article>
  {#if !isDone}<aside class="screen"><Decision {policy} conflicts={clashes} {isRead} {isBusy} {isDeadlocked} bind:reason={approvalReason.now} {approve} reject={startRejecting} {discard} {edit} {saved} {decide} /></aside>{/if}
</div>
{#if rejecting}<RejectDialog bind:reason={reason.now} only={rejecting.only?.title} isChange={adoptedOf(rejecting.seen) !== undefined || (rejecting.seen.terms?.standing ?? 'draft') !== 'draft'} {reject} close={() => (rejecting = undefined)} />{/if}
