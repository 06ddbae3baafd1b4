<!-- Who approved a policy and why. -->
<script lang="ts">
  import { t } from '../lib/texts';
  import { atMoment } from '../lib/time';
  import type { Policy } from '../lib/types';
  import { signer } from '../views/said';
  import { isForEditOrProposal } from './pending';
  import type { Numbered } from './progress';
  import Reasons from './Reasons.svelte';
  import Revert from './Revert.svelte';

  let { policy, versions }: { policy: Policy; versions: Numbered[] } = $props();
  const id = $props.id();

  /** Approving a successor ends the predecessor's approval, although its terms apply until the successor starts. */
  const former = $derived(policy.former_approval && policy.stage !== 'revoked' ? [policy.former_approval] : []);
  const approvers = $derived([...policy.approved.flatMap(({ by }) => by), ...former]);
  const published = $derived(versions.find(({ current, approved }) => current && !approved));
  const reasons = $derived(policy.reasons?.filter((reason) => !isForEditOrProposal(reason, policy)) ?? []);
</script>

{#if approvers.length > 0 || published || reasons.length > 0}
  <section aria-labelledby={id}>
    <h2 {id}>{t.policies.signatures}</h2>
    {#each approvers as by, index (index)}<p>✓ {t.policies.approvedBy(signer(by), atMoment(by.time))}</p>{/each}
    {#if published}<p>{t.evidence.publishedBy(signer(published.by), atMoment(published.by.time))}</p>{/if}
    <Reasons {reasons} />
    <Revert {policy} {versions} isSmall />
  </section>
{/if}
