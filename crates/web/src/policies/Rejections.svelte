<!-- A policy's rejections, with their reasons. -->
<script lang="ts" generics="Listed extends Pick<Rejection, 'by' | 'reason'>">
  import type { Snippet } from 'svelte';
  import type { Rejection } from '../lib/answers';
  import { t } from '../lib/texts';
  import { atMoment } from '../lib/time';
  import type { Policy } from '../lib/types';
  import { signer } from '../views/said';

  interface Props {
    policy: Pick<Policy, 'state'> & { rejected?: Listed[] | undefined };
    isCanceled: boolean;
    /** Whether an adopted version stayed in effect. */
    isChange: boolean;
    /** Shows a rejected change. */
    details: Snippet<[Listed]>;
  }
  let { policy, isCanceled, isChange, details }: Props = $props();
</script>

{#each policy.rejected ?? [] as rejection (rejection.by.entry)}
  {const { by, reason } = $derived(rejection)}
  <div class="rejection">
    <p><strong>{(isChange ? t.rejection.changeRejectedBy : t.rejection.rejectedBy)(signer(by), atMoment(by.time))}</strong></p>
    <blockquote>{reason}</blockquote>
    {#if isChange}{@render details(rejection)}{/if}
    {#if policy.state === 'rejected' && isCanceled}<p class="quiet">{t.rejection.isCanceled}</p>{/if}
  </div>
{/each}
