<!-- A policy's numbered versions, beside its text. -->
<script lang="ts">
  import { href } from '../lib/route.svelte';
  import { t } from '../lib/texts';
  import { atMoment } from '../lib/time';
  import type { Policy } from '../lib/types';
  import { signer } from '../views/said';
  import type { Numbered } from './progress';

  let { policy, versions, shown }: { policy: Policy; versions: Numbered[]; shown: number | undefined } = $props();
  const id = $props.id();
</script>

<section class="card" aria-labelledby={id}>
  <h2 {id}>{t.reading.versions}</h2>
  <ul class="versions">
    {#each [...versions].reverse() as { number, current, approved, by } (number)}
      <li>
        <a href={href('policies', policy.policy, `v${number}`)} aria-current={number === shown ? 'page' : undefined}>{t.reading.version(number)}</a>
        {#if current}<span class="badge good">{t.evidence.current}</span>{/if}
        <p class="quiet">{(approved ? t.evidence.approvedBy : t.evidence.publishedBy)(signer(by), atMoment(by.time))}</p>
      </li>
    {/each}
  </ul>
</section>
