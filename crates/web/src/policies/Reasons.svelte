<!-- The reasons for changes and decisions, each under its author. -->
<script lang="ts">
  import type { Reason } from '../lib/answers';
  import { t } from '../lib/texts';
  import { atMoment } from '../lib/time';
  import { signer } from '../views/said';
  import { decisionWords } from './status';

  let { reasons = [] }: { reasons?: Reason[] | undefined } = $props();
</script>

{#if reasons.length > 0}
  <ul class="reasons" aria-label={t.reasons.all}>
    {#each reasons as { by, reason, ...act } (by.entry)}
      <li><span class="quiet">{signer(by)} {decisionWords(act) ?? t.policies.wrote}, {atMoment(by.time)}</span><blockquote class="why">{reason}</blockquote></li>
    {/each}
  </ul>
{/if}
