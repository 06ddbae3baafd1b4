<!-- A value or a text's passages on a conflict's card. -->
<script lang="ts">
  import { t } from '../lib/texts';
  import { withoutAddresses } from '../wording/words';
  import Words from '../wording/Words.svelte';
  import type { Excerpt } from './results';

  /** `kind` is the class of each paragraph. */
  let { excerpts, kind }: { excerpts: Excerpt[]; kind: 'result' | 'earlier' } = $props();
</script>

{#snippet run({ words, differs }: Excerpt['runs'][number])}
  {words[0]?.gap}{#if differs}<mark><Words {words} /></mark>{:else}<Words words={withoutAddresses(words)} />{/if}
{/snippet}

{#each excerpts as { label, before, runs, after }, index (index)}
  {#if label}<p class="label">{label}</p>{/if}
  <p class={kind} dir="auto">
    <span class="context">{before}</span>
    {#each runs as one, index (index)}{@render run(one)}{:else}{#if kind === 'result'}<mark><i>{t.needs.noPassage}</i></mark>{:else}<i>{t.needs.noPassage}</i>{/if}{/each}
    <span class="context">{after}</span>
  </p>
{/each}
