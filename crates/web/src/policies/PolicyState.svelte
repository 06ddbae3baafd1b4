<!-- A policy's one status. Unless it is brief, a second badge says that a decision is open. -->
<script lang="ts">
  import type { Standing } from '../lib/answers';
  import { t } from '../lib/texts';
  import type { Policy } from '../lib/types';
  import StandingBadge from './StandingBadge.svelte';

  let { policy, standing, isBrief = false }: { policy: Pick<Policy, 'state' | 'changed' | 'disputed'>; standing: Standing | undefined; isBrief?: boolean } = $props();
  const { state: approval, changed, disputed } = $derived(policy);
  const isRefused = $derived(approval === 'withdrawn' || approval === 'rejected');
  /** The approval state says more than the standing if the policy has not been adopted, or no longer is. */
  const isApproval = $derived(!standing || (standing === 'draft' && approval !== 'draft') || (standing === 'cancelled' && isRefused));
  const open = $derived(disputed ? t.policies.disputed : changed ? t.policies.changed : approval === 'proposed' && !isApproval ? t.policies.states.proposed : '');
</script>

{#if standing && !isApproval}<StandingBadge {standing} />
{:else}<span class="badge" class:good={approval === 'approved'} class:warning={approval === 'proposed'} class:bad={isRefused}>{t.policies.states[approval]}</span>{/if}
{#if open && !isBrief}<span class="badge {disputed ? 'bad' : 'warning'}">{open}</span>{/if}
