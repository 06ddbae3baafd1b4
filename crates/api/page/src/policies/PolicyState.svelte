<!-- Where a policy stands, in words. -->
<script lang="ts">
  import { t } from '../lib/texts';
  import type { Policy } from '../lib/types';

  let { policy }: { policy: Policy } = $props();
</script>

<span class="badge" class:good={policy.state === 'approved'} class:bad={policy.state === 'withdrawn' || policy.state === 'rejected'}>{t.policies.states[policy.state]}</span>
{#if (policy.approved[0]?.content ?? policy.content).status === 'cancelled'}<span class="badge bad">{t.policies.statuses.cancelled}</span>{/if}
{#if policy.changed}<span class="badge bad">{t.policies.changed}</span>{/if}
{#if policy.disputed}<span class="badge bad">{t.policies.disputed}</span>{/if}
