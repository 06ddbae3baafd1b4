<!-- Undoes the user's own approval, after showing the effects that the node predicts. -->
<script lang="ts">
  import type { UndoResult } from '../lib/answers';
  import { confirmed, post } from '../lib/api';
  import Dialog from '../lib/Dialog.svelte';
  import { notices } from '../lib/notices.svelte';
  import ReasonField from '../lib/ReasonField.svelte';
  import { readable, warningsOf } from '../lib/surprises';
  import { t } from '../lib/texts';
  import type { Policy } from '../lib/types';
  import Warnings from '../lib/Warnings.svelte';
  import { datesOf } from './dates';
  import { differencesOf, isCancellation } from './differences';
  import Differences from './Differences.svelte';
  import { isApprover, isOwn } from './pending';
  import type { Numbered } from './progress';
  import { attempt } from './requests';

  let { policy, versions, isSmall = false }: { policy: Policy; versions: Numbered[]; isSmall?: boolean } = $props();

  const approval = $derived(policy.disputed || !isApprover(policy) ? undefined : policy.approved[0]?.by.find(isOwn));
  /** A revert approves an earlier version again. Reverting that would approve the pending change without a review. */
  const isRevert = $derived(policy.changed && versions.slice(0, -1).some(({ version }) => version === policy.approved[0]?.version));
  let preview = $state.raw<UndoResult & { time: string }>();
  let reason = $state<string>();

  /** The node undoes a user's acts in a period, so the period is the approval's millisecond. */
  async function undo(time: string, options: object, path = '/v1/undo') {
    const result = await post<UndoResult>(path, { since: time, until: time, ...options });
    const own = result.events.find(({ uid }) => uid === policy.uid);
    if (!own?.withdrawn) throw new Error(own?.problem ? readable([own.problem]).join() : t.policies.stale);
    return { ...result, time };
  }

  async function ask() {
    preview = await undo(new Date(approval!.time).toISOString(), { preview: true });
  }

  async function revert(event: SubmitEvent) {
    event.preventDefault();
    const { time, warnings } = preview!;
    // The dialog has shown the effects that need a confirmation.
    const path = warnings?.length ? confirmed('/v1/undo') : undefined;
    preview = undefined;
    if (await attempt(() => undo(time, { reason: reason?.trim() || undefined }, path), t.review.reverted(policy.title))) reason = undefined;
    document.getElementById('title')?.focus();
  }
</script>

{#if approval && versions.length > 0 && !isRevert}<button type="button" class={['screen', { small: isSmall }]} onclick={() => ask().catch(notices.fail)}>{t.review.revert}…</button>{/if}
{#if preview}
  {const { effects = [], omitted_effects } = $derived(preview)}
  {const cancels = $derived(effects.some((effect) => effect.policy === policy.policy && isCancellation(effect)))}
  <Dialog title={t.review.revert} close={() => (preview = undefined)}>
    <form class="policy-form" onsubmit={revert}>
      <p class={{ note: cancels, warn: cancels }}>{cancels ? t.review.revertCancels : t.review.reverts}</p>
      <div><Differences changes={differencesOf(effects, policy.policy, datesOf(policy.content).start)} /></div>
      {#if omitted_effects}<p class="note warn">{t.review.omitted(omitted_effects)}</p>{/if}
      <Warnings warnings={warningsOf(preview)} />
      <ReasonField bind:reason />
      <div class="buttons">
        <button class="destructive">{t.review.revert}</button>
        <button type="button" onclick={() => (preview = undefined)}>{t.policies.cancel}</button>
      </div>
    </form>
  </Dialog>
{/if}
