<!-- A period's standing as seen from today: only the current period is in effect. -->
<script lang="ts">
  import type { Period } from '../lib/answers';
  import { t } from '../lib/texts';
  import StandingBadge from './StandingBadge.svelte';

  let { period, today }: { period: Period; today: string } = $props();
  const { from, until, standing } = $derived(period);
</script>

{#if standing === 'in_force' && until && until < today}<span class="badge">{t.timeline.past}</span>
{:else}<StandingBadge standing={standing === 'in_force' && from > today ? 'upcoming' : standing} />{/if}
