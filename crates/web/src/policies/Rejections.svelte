<!-- A policy's rejections, with their reasons. -->
<script lang="ts">
  import { t } from '../lib/texts';
  import { atMoment } from '../lib/time';
  import type { Policy } from '../lib/types';
  import { signer } from '../views/said';
  import { adoptedOf } from './amendments';
  import Differences from './Differences.svelte';
  import { differences } from './text';

  let { policy, isCanceled }: { policy: Pick<Policy, 'rejected' | 'approved' | 'adopted' | 'state'>; isCanceled: boolean } = $props();
  const approved = $derived(adoptedOf(policy));
</script>

{#each policy.rejected ?? [] as { by, reason, content } (by.entry)}
  {@const changes = approved ? differences(approved.content, content) : []}
  <div class="rejection">
    <p><strong>{(changes.length > 0 ? t.rejection.changeRejectedBy : t.rejection.rejectedBy)(signer(by), atMoment(by.time))}</strong></p>
    <blockquote>{reason}</blockquote>
    {#if changes.length > 0}<details class="screen"><summary>{t.rejection.showChange}</summary><Differences {changes} /></details>{/if}
    {#if policy.state === 'rejected' && isCanceled}<p class="quiet">{t.rejection.isCanceled}</p>{/if}
  </div>
{/each}
