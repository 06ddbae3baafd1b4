<!-- A policy's standing and approval status, as badges. -->
<script lang="ts">
  import type { Standing } from '../lib/answers';
  import { t } from '../lib/texts';
  import type { Policy } from '../lib/types';
  import { approvalOf } from './progress';
  import StandingBadge from './StandingBadge.svelte';

  let { policy, standing }: { policy: Pick<Policy, 'state' | 'changed' | 'disputed'>; standing: Standing | undefined } = $props();
  const approval = $derived(approvalOf(policy.state, standing));
</script>

{#if standing}<StandingBadge {standing} />{/if}
{#if approval}<span class="badge" class:good={policy.state === 'approved'} class:warning={policy.state === 'proposed'} class:bad={standing === 'cancelled' && (policy.state === 'withdrawn' || policy.state === 'rejected')}>{approval}</span>{/if}
{#if policy.changed}<span class="badge warning">{t.policies.changed}</span>{/if}
{#if policy.disputed}<span class="badge bad">{t.policies.disputed}</span>{/if}
