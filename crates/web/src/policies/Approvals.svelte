<!-- A policy's approvals and requests, and the decisions that this user can make. -->
<script lang="ts">
  import { untrack } from 'svelte';
  import { isPolicy } from '../calendar/effective';
  import { change } from '../calendar/writes';
  import { get, inTurn, withQuery } from '../lib/api';
  import { confirm, type Question } from '../lib/confirm.svelte';
  import { directory } from '../lib/directory.svelte';
  import { notices } from '../lib/notices.svelte';
  import { replacing } from '../lib/patch';
  import { href } from '../lib/route.svelte';
  import { login } from '../lib/session.svelte';
  import { surprisesOf, writeChecked } from '../lib/surprises';
  import { t } from '../lib/texts';
  import { atMoment, atWall } from '../lib/time';
  import { typed } from '../lib/typed.svelte';
  import type { JsonObject, Policy } from '../lib/types';
  import { needOf } from '../today/needs';
  import { signer } from '../views/said';
  import { adoptedOf } from './amendments';
  import { conflictsOf } from './conflicts';
  import { isOpenWork, proposalsOf, type Proposal } from './pending';
  import PolicyState from './PolicyState.svelte';
  import Reasons from './Reasons.svelte';
  import RejectDialog from './RejectDialog.svelte';
  import { attempt, ifMatch, isStale, pathOf, send } from './requests';
  import { verbOf, withdrawalsOf, type Withdrawal } from './withdrawal';

  interface Props {
    policy: Policy;
    /** False until the user has read the current version. */
    isRead: boolean;
    isReadOnly: boolean;
    /** False if the policy is known to have no conflicting edits. */
    mayConflict: boolean;
    /** Called with the version that the user's own decision left. */
    reviewed: (version: string) => void;
  }
  let { policy, isRead, isReadOnly, mayConflict, reviewed }: Props = $props();

  const path = untrack(() => pathOf(policy));
  const approved = $derived(adoptedOf(policy));
  const approvers = $derived(directory.offices.filter(({ roles }) => roles.includes('approver')));
  /** A request for the approved version needs no decision. */
  const asked = $derived(policy.state === 'approved' && !policy.changed ? [] : policy.proposed);
  /** Approving an unchanged predecessor would silently undo its replacement. */
  const isSettled = $derived((policy.state === 'superseded' && !policy.changed && asked.length === 0) || (policy.terms?.standing === 'draft' && policy.content.status === 'cancelled'));
  const count = $derived(isPolicy(policy.content) ? proposalsOf(policy.pending_changes).length : 1);
  let isBusy = $state(false);
  let heading: HTMLElement | undefined;

  async function decide(action: () => Promise<unknown>, done: string) {
    isBusy = true;
    const isDone = await attempt(action, done);
    isBusy = false;
    // The button is about to disappear.
    if (document.activeElement === document.body || heading?.parentElement?.contains(document.activeElement)) heading?.focus();
    return isDone;
  }

  /** Asks with the node's warnings. If the dry run fails, so would the decision. */
  async function ask(question: Question, ...request: [path: string, body?: object, headers?: Record<string, string>]) {
    const warnings = await surprisesOf('POST', ...request).catch((error: unknown) => notices.fail(isStale(error) ? t.policies.stale : error));
    return Array.isArray(warnings) ? confirm({ ...question, hasReason: true, warnings: [...(question.warnings ?? []), ...warnings] }) : null;
  }

  const propose = (seen: Policy) => decide(() => writeChecked('POST', `${path}/propose`, {}, ifMatch(seen)), t.policies.proposed(seen.title));

  /** Without `only`, it approves the whole working copy. */
  export async function approve(only?: Proposal) {
    const { title } = policy;
    const [body, headers] = [{ only: only?.names }, ifMatch(policy)];
    const text = only ? `${only.title}. ${t.review.othersStay} ${t.authoring.approves}` : t.authoring.approves;
    const conflicts = mayConflict ? await conflictsOf(policy.uid).catch(notices.fail) : [];
    if (!Array.isArray(conflicts)) return;
    const warnings = conflicts.map((conflict) => {
      const [current, ...others] = conflict.values.map(signer);
      return `${needOf(conflict).text} ${conflict.kind === 'field' && current ? t.needs.notIncluded(current, others.join(', ')) : ''}`;
    });
    const answer = await ask({ title, text, warnings: [...new Set(warnings)], action: t.policies.sign }, `${path}/approve`, body, headers);
    if (answer) await decide(() => send(`${path}/approve`, { ...body, ...answer }, headers), t.policies.signed(title));
  }

  async function withdraw(kind: Withdrawal, { title }: Policy) {
    const { button, done } = t.withdrawal[kind];
    const text = kind === 'policy' ? t.policies.sure(title) : kind === 'request' ? t.authoring.retracts : t.rejection.cancels;
    const answer = await ask({ title, text, action: button, isDanger: true }, `${path}/${verbOf(kind)}`);
    if (!answer) return;
    await decide(async () => {
      // The proposal may have been approved meanwhile.
      if (!withdrawalsOf(await get<Policy>(path)).includes(kind)) throw new Error(t.policies.stale);
      await send(withQuery(`${path}/${verbOf(kind)}`, answer));
    }, done(title));
  }

  /** The version, and the changes in it, for which the dialog is open. */
  let rejecting = $state.raw<{ seen: Policy; only: Proposal | undefined } | null>(null);
  export const startRejecting = (only?: Proposal) => (rejecting = { seen: policy, only });
  const reason = typed(`${path}/reject`, '');
  async function reject() {
    const { seen, only } = rejecting!;
    rejecting = null;
    const act = async () => reviewed((await writeChecked<Policy>('POST', `${path}/reject`, { reason: reason.now, only: only?.names }, ifMatch(seen))).body.version);
    if (await decide(act, t.rejection.rejected(seen.title))) reason.now = '';
  }

  async function dropChange({ uid, etag, content, title }: Policy) {
    const patch = replacing(content, approved!.content) as JsonObject;
    const answer = await confirm({ title, text: t.authoring.drops, action: t.policies.drop, isDanger: true, hasReason: true });
    if (!answer) return;
    heading?.focus();
    inTurn(async () => notices.tell(t.policies.dropped, (await change(uid, { etag, event: content }, patch, answer.reason)).undo)).catch(notices.fail);
  }
</script>

<section class="card" aria-labelledby="signatures">
  <h2 id="signatures" tabindex="-1" bind:this={heading}>{t.policies.signatures}</h2>
  <p><PolicyState {policy} standing={policy.terms?.standing} /></p>
  {#if policy.superseded_by}<p>{policy.terms?.standing === 'superseded' ? t.policies.replacedBy : t.timeline.successor} <a href={href('policies', policy.superseded_by)}>{policy.superseded_by}</a></p>{/if}
  <ul class="signed">
    {#each policy.approved.flatMap((it) => it.by) as by, index (index)}<li>✓ {t.policies.approvedBy(signer(by), atMoment(by.time))}</li>{/each}
    {#each asked.flatMap((it) => it.by) as by, index (index)}<li>{t.policies.proposedBy(signer(by), atMoment(by.time))}</li>{/each}
  </ul>
  <Reasons reasons={policy.reasons?.filter((reason) => !isOpenWork(reason, policy))} />
  {#if policy.outdated_amendment}
    <p class="note warn">{t.needs.blocked(atWall(policy.outdated_amendment, true))} {t.policies.resolveFirst}</p>
  {:else if policy.may?.includes('approve') && !isSettled && !isReadOnly && (policy.state !== 'approved' || policy.changed)}
    <p class="quiet">{count > 1 ? t.review.approvesAll(count) : policy.changed ? t.authoring.approvesChange : t.policies.signs}</p>
    <button type="button" class:primary={count < 2} disabled={isBusy || !isRead} onclick={() => approve()}>{count > 1 ? t.review.approveAll : t.policies.sign}</button>
  {:else if asked.length > 0 && approvers.length > 0}
    <p>{t.policies.waitsFor(approvers.map(({ name }) => name).join(', '))}</p>
    {#if !isReadOnly && approvers.some(({ self }) => self) && login.now?.role === 'approver'}<p class="quiet">{t.problems['four-eyes']}</p>{/if}
  {/if}
  {#if !isReadOnly && login.mayEdit}
    <div class="buttons">
      {#if policy.may?.includes('propose') && !isSettled && policy.proposed.length === 0}<button type="button" disabled={isBusy} onclick={() => propose(policy)}>{t.policies.propose}</button>{/if}
      {#if policy.may?.includes('reject') && (policy.changed || policy.approved.length === 0)}
        <button type="button" class="danger" disabled={isBusy || !isRead} onclick={() => startRejecting()}>{count > 1 ? t.review.rejectAll : t.rejection.reject}…</button>
      {:else if policy.changed && approved}<button type="button" disabled={isBusy} onclick={() => dropChange(policy)}>{t.policies.drop}</button>{/if}
      {#each withdrawalsOf(policy) as withdrawal (withdrawal)}<button type="button" class="danger" disabled={isBusy} onclick={() => withdraw(withdrawal, policy)}>{t.withdrawal[withdrawal].button}</button>{/each}
    </div>
  {/if}
</section>
{#if rejecting}<RejectDialog bind:reason={reason.now} only={rejecting.only?.title} isChange={adoptedOf(rejecting.seen) !== undefined || (rejecting.seen.terms?.standing ?? 'draft') !== 'draft'} {reject} close={() => (rejecting = null)} />{/if}
