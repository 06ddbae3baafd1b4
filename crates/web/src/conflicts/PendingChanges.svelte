<!-- The start of a request's changes, marked as in its review. Several authors' changes are each under their own author. -->
<script lang="ts">
  import { isPolicy } from '../calendar/effective';
  import type { Effect, Signature } from '../lib/answers';
  import type { Policy } from '../lib/types';
  import Changes from '../policies/Changes.svelte';
  import { differencesOfTerms } from '../policies/differences';
  import Differences from '../policies/Differences.svelte';
  import { proposalsOf, type Proposal } from '../policies/pending';
  import { listOf } from '../policies/schedule';
  import { t } from '../policies/texts';
  import { signer } from '../views/said';

  /** `authors` are those whose values the request shows. The other side of a conflict is not among them. */
  let { policy, authors }: { policy: Policy; authors: Signature[] | undefined } = $props();

  const PROPOSALS_MAX = 3;
  const proposals = $derived(proposalsOf(policy.pending_changes));
  const isCredited = (name: string): boolean => authors?.map(signer).includes(name) ?? true;
  const authorsOf = ({ by }: Proposal): string => listOf(by.map(signer).filter(isCredited));
  const hasSeveralAuthors = $derived(new Set(proposals.map(authorsOf)).size > 1);
  /** A cancellation changes no term, only the standing. */
  const shows = ({ kind }: Effect): boolean => (policy.content.status === 'cancelled' ? kind !== 'duty' : kind === 'term');
</script>

{#if policy.retracted_by}<p class="note">{t.sendBack.retracted(signer(policy.retracted_by))}</p>{/if}
{#if !isPolicy(policy.content)}
  <Differences changes={differencesOfTerms(policy.changed_terms ?? [])} isBrief />
{:else if hasSeveralAuthors}
  {#each proposals.slice(0, PROPOSALS_MAX) as proposal (proposal.names.join())}
    <div class="of-author" role="group" aria-label={authorsOf(proposal)}>
      <p class="label">{authorsOf(proposal)}</p>
      <Changes {policy} query={{ only: JSON.stringify(proposal.names) }} {shows} isBrief />
    </div>
  {/each}
  {#if proposals.length > PROPOSALS_MAX}<p class="quiet">{t.review.omitted(proposals.length - PROPOSALS_MAX)}</p>{/if}
{:else}
  <Changes {policy} query={{}} {shows} isBrief />
{/if}
