<!-- The paragraphs in which concurrent texts differ from the one that applies, under their authors' names. -->
<script lang="ts">
  import type { ConflictValue } from '../lib/answers';
  import { t } from '../lib/texts';
  import { signer } from '../views/said';
  import { changedParagraphs } from './differences';
  import Differences from './Differences.svelte';

  let { values }: { values: ConflictValue[] } = $props();
  const textOf = ({ value }: ConflictValue) => (typeof value === 'string' ? value : '');
</script>

{#each values.slice(1) as other, place (place)}
  {@const current = values[0]!}
  <p class="authors"><del>{signer(current)}</del> → <ins>{signer(other)}</ins></p>
  <Differences changes={[{ key: 'text', name: t.policies.text, passages: changedParagraphs(textOf(current), textOf(other)) }]} />
{/each}
<p class="quiet">{t.needs.dropsOther}</p>
