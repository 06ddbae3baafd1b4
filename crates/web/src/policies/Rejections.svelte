<!-- A policy's rejections, with their reasons. -->
<script lang="ts">
  import type { Snippet } from 'svelte';
  import { t } from '../lib/texts';
  import { atMoment } from '../lib/time';
  import type { CalendarEvent, Policy } from '../lib/types';
  import { signer } from '../views/said';
  import { adoptedOf } from './amendments';
  import Differences from './Differences.svelte';
  import { differences } from './differences';

  /** `revise` has the buttons that open a rejected change in the editor. */
  let { policy, isCanceled, revise }: { policy: Pick<Policy, 'rejected' | 'approved' | 'adopted' | 'state' | 'content'>; isCanceled: boolean; revise?: Snippet<[CalendarEvent]> } = $props();
  const approved = $derived(adoptedOf(policy) ?? policy);
</script>

{#each policy.rejected ?? [] as { by, reason, content } (by.entry)}
  {@const changes = differences(approved.content, content)}
  <div class="rejection">
    <p><strong>{(changes.length > 0 ? t.rejection.changeRejectedBy : t.rejection.rejectedBy)(signer(by), atMoment(by.time))}</strong></p>
    <blockquote>{reason}</blockquote>
    {#if changes.length > 0}<details class="screen"><summary>{t.rejection.showChange}</summary><Differences {changes} /></details>{/if}
    {@render revise?.(content)}
    {#if policy.state === 'rejected' && isCanceled}<p class="quiet">{t.rejection.isCanceled}</p>{/if}
  </div>
{/each}
