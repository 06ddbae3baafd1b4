<!-- A policy's numbered versions, beside its history or one of them. -->
<script lang="ts">
  import { href } from '../lib/route.svelte';
  import { t } from '../lib/texts';
  import { atMoment } from '../lib/time';
  import type { Policy } from '../lib/types';
  import { signer } from '../views/said';
  import { versionName, type Numbered } from './progress';

  let { policy, versions, shown }: { policy: Policy; versions: Numbered[]; shown: number | undefined } = $props();
  const id = $props.id();
</script>

<section aria-labelledby={id}>
  <h2 {id}>{t.reading.versions}</h2>
  <ul class="versions">
    {#each [...versions].reverse() as version (version.number)}
      {const { number, current, approved, by, isMerge } = $derived(version)}
      <li>
        <a href={href('policies', policy.policy, `v${number}`)} aria-current={number === shown ? 'page' : undefined}>{versionName(version)}</a>
        {#if current}<span class="badge good">{t.evidence.current}</span>{/if}
        {#if !isMerge}<p class="quiet">{(approved ? t.evidence.approvedBy : t.evidence.publishedBy)(signer(by), atMoment(by.time))}</p>{/if}
      </li>
    {/each}
  </ul>
</section>
