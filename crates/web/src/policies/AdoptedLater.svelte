<!-- Says so if the terms of a past day are from a version that was adopted after that day. -->
<script lang="ts">
  import type { PolicyTerms } from '../lib/answers';
  import { segment } from '../lib/api';
  import { reading } from '../lib/read.svelte';
  import { href } from '../lib/route.svelte';
  import { t } from '../lib/texts';
  import { atWall } from '../lib/time';

  let { policy, day }: { policy: string; day: string } = $props();
  const terms = reading(() => `/v1/policies/${segment(policy)}/terms?on=${day}`, (answer: PolicyTerms) => answer);
  const adopted = $derived(terms.value?.on === day ? terms.value.adopted_later : undefined);
</script>

{#if adopted}
  <p class="quiet">{t.reading.adoptedLater(atWall(adopted, true))} <a class="screen" href={href('report', day, policy)}>{t.review.asKnown}</a></p>
{/if}
