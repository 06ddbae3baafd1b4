<!-- A text with a search's words marked. -->
<script lang="ts">
  import { runsOf } from './matches';

  let { text, words }: { text: string; words: string } = $props();
</script>

{#each runsOf(text, words) as run, index (index)}{#if run.isMatch}<mark>{run.text}</mark>{:else}{run.text}{/if}{/each}
