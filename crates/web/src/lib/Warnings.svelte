<!-- The warnings about an action. The node's details stay in English. -->
<script lang="ts">
  import type { Worded } from './confirm.svelte';

  let { warnings }: { warnings: Worded[] } = $props();
</script>

{#if warnings.length > 0}
  <ul class="surprises">
    {#each warnings as { text, english }, index (index)}
      <li>{#if text}<div>{text}</div>{/if}{#if english}<div lang="en" class={{ quiet: text }}>{english}</div>{/if}</li>
    {/each}
  </ul>
{/if}
