<!-- A period's standing as seen from today: only the current period is in effect. -->
<script lang="ts">
  import type { Period, PolicyStage } from '../lib/answers';
  import { t } from '../lib/texts';
  import StandingBadge from './StandingBadge.svelte';

  let { period, today, stage }: { period: Period; today: string; stage: PolicyStage | undefined } = $props();
  const { from, until, standing } = $derived(period);
</script>

{#if standing === 'in_force' && until && until < today}<span class="badge">{t.timeline.past}</span>
{:else}<StandingBadge {stage} standing={standing === 'in_force' && from > today ? 'upcoming' : standing} />{/if}
