<!-- The marked differences between two versions of a policy. -->
<script lang="ts">
  import type { Piece } from './text';

  let { changes }: { changes: { name: string; pieces: Piece[] }[] } = $props();
</script>

{#each changes as { name, pieces }, place (place)}
  <p><strong>{name}</strong>
    {#each pieces as { text, is }, place (place)}{#if is === 'added'}<ins>{text}</ins>{:else if is === 'removed'}<del>{text}</del>{:else}{text}{/if}{/each}
  </p>
{/each}
