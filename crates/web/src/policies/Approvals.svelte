<!-- A policy's approvals and requests, and the decisions that this user can make. -->
<script lang="ts">
  import { untrack } from 'svelte';
  import { change } from '../calendar/writes';
  import { get, inTurn } from '../lib/api';
  import { confirm } from '../lib/confirm.svelte';
  import { directory } from '../lib/directory.svelte';
  import { notices } from '../lib/notices.svelte';
  import { replacing } from '../lib/patch';
  import { href } from '../lib/route.svelte';
  import { login } from '../lib/session.svelte';
  import { t } from '../lib/texts';
  import { atMoment, atWall } from '../lib/time';
  import { typed } from '../lib/typed.svelte';
  import type { JsonObject, Policy } from '../lib/types';
  import { signer } from '../views/said';
  import { adoptedOf } from './amendments';
  import PolicyState from './PolicyState.svelte';
  import RejectDialog from './RejectDialog.svelte';
  import { attempt, ifMatch, pathOf, send } from './requests';
  import { verbOf, withdrawalsOf, type Withdrawal } from './withdrawal';

  /** `isFresh` is false while the policy comes from the browser's cache. */
  let { policy, isFresh, isReadOnly }: { policy: Policy; isFresh: boolean; isReadOnly: boolean } = $props();

  const path = untrack(() => pathOf(policy));
  const approved = $derived(adoptedOf(policy));
  const approvers = $derived(directory.offices.filter(({ roles }) => roles.includes('approver')));
  /** A request for the approved version needs no decision. */
  const asked = $derived(policy.state === 'approved' && !policy.changed ? [] : policy.proposed);
  /** Approving an unchanged predecessor would silently undo its replacement. */
  const isSettled = $derived((policy.state === 'superseded' && !policy.changed && asked.length === 0) || (policy.terms?.standing === 'draft' && policy.content.status === 'cancelled'));
  let isBusy = $state(false);
  let heading: HTMLElement | undefined;

  /** The version that the user began to read. Approving another one needs a second look. */
  let read = $state<string>();
  $effect(() => {
    if (isFresh) read ??= policy.version;
  });

  async function decide(action: () => Promise<unknown>, done: string) {
    isBusy = true;
    const isDone = await attempt(action, done);
    isBusy = false;
    // The button is about to disappear.
    if (document.activeElement === document.body || heading?.parentElement?.contains(document.activeElement)) heading?.focus();
    return isDone;
  }

  const propose = (seen: Policy) => decide(() => send(`${path}/propose`, {}, ifMatch(seen)), t.policies.proposed(seen.title));

  async function approve(seen: Policy) {
    if (!(await confirm({ title: seen.title, text: t.authoring.approves, action: t.policies.sign }))) return;
    await decide(() => send(`${path}/approve`, {}, ifMatch(seen)), t.policies.signed(seen.title));
  }

  async function withdraw(kind: Withdrawal, { title }: Policy) {
    const { button, done } = t.withdrawal[kind];
    if (!(await confirm({ title, text: kind === 'policy' ? t.policies.sure(title) : kind === 'request' ? t.authoring.retracts : t.rejection.cancels, action: button, isDanger: true }))) return;
    await decide(async () => {
      // The proposal may have been approved meanwhile.
      if (!withdrawalsOf(await get<Policy>(path)).includes(kind)) throw new Error(t.policies.stale);
      await send(`${path}/${verbOf(kind)}`);
    }, done(title));
  }

  /** The version for which the dialog is open. */
  let rejecting = $state.raw<Policy | null>(null);
  const reason = typed(`${path}/reject`, '');
  async function reject() {
    const seen = rejecting!;
    rejecting = null;
    if (await decide(() => send(`${path}/reject`, { reason: reason.now }, ifMatch(seen)), t.rejection.rejected(seen.title))) reason.now = '';
  }

  async function dropChange({ uid, etag, content, title }: Policy) {
    const patch = replacing(content, approved!.content) as JsonObject;
    if (!(await confirm({ title, text: t.authoring.drops, action: t.policies.drop, isDanger: true }))) return;
    heading?.focus();
    inTurn(async () => notices.tell(t.policies.dropped, (await change(uid, { etag, event: content }, patch)).undo)).catch(notices.fail);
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
  {#if policy.outdated_amendment}
    <p class="note warn">{t.needs.outdated(policy.title, atWall(policy.outdated_amendment, true))} {t.policies.resolveFirst}</p>
  {:else if policy.may?.includes('approve') && !isSettled && !isReadOnly && (policy.state !== 'approved' || policy.changed)}
    {#if read !== undefined && read !== policy.version}
      <p class="note warn" role="alert">{t.policies.stale}</p>
      <button type="button" onclick={() => (read = policy.version)}>{t.policies.haveRead}</button>
    {:else}
      <p class="quiet">{policy.changed ? t.authoring.approvesChange : t.policies.signs}</p>
      <button type="button" class="primary" disabled={isBusy || read === undefined} onclick={() => approve(policy)}>{t.policies.sign}</button>
    {/if}
  {:else if asked.length > 0 && approvers.length > 0}
    <p>{t.policies.waitsFor(approvers.map(({ name }) => name).join(', '))}</p>
    {#if !isReadOnly && approvers.some(({ self }) => self) && login.now?.role === 'approver'}<p class="quiet">{t.problems['four-eyes']}</p>{/if}
  {/if}
  {#if !isReadOnly && login.mayEdit}
    <div class="buttons">
      {#if policy.may?.includes('propose') && !isSettled && policy.proposed.length === 0}<button type="button" disabled={isBusy} onclick={() => propose(policy)}>{t.policies.propose}</button>{/if}
      {#if policy.may?.includes('reject') && (policy.changed || policy.approved.length === 0)}
        <button type="button" class="danger" disabled={isBusy || read !== policy.version} onclick={() => (rejecting = policy)}>{t.rejection.reject}…</button>
      {:else if policy.changed && approved}<button type="button" disabled={isBusy} onclick={() => dropChange(policy)}>{t.policies.drop}</button>{/if}
      {#each withdrawalsOf(policy) as withdrawal (withdrawal)}<button type="button" class="danger" disabled={isBusy} onclick={() => withdraw(withdrawal, policy)}>{t.withdrawal[withdrawal].button}</button>{/each}
    </div>
  {/if}
</section>
{#if rejecting}<RejectDialog bind:reason={reason.now} isChange={adoptedOf(rejecting) !== undefined || (rejecting.terms?.standing ?? 'draft') !== 'draft'} {reject} close={() => (rejecting = null)} />{/if}
