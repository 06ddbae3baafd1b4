<!-- Formatted effects, with removals and additions marked. -->
<script lang="ts">
  import Download from './Download.svelte';
  import type { Difference, Piece } from './differences';

  let { changes }: { changes: Difference[] } = $props();
</script>

{#snippet content({ text, file }: Piece)}{#if file}<Download {file} {text} />{:else}{text}{/if}{/snippet}

{#each changes as { key, name, scope, passages }, place (place)}
  <div class="difference" class:of-text={key === 'text'}>
    <span class="term"><strong>{name}</strong> {#if scope}<span class="quiet">{scope}</span>{/if}</span>
    {#each passages as { heading, pieces }, place (place)}
      <p>{#if heading}<span class="quiet">{heading}</span>{/if}{#each pieces as piece, place (place)}{#if piece.is === 'added'}<ins>{@render content(piece)}</ins>{:else if piece.is === 'removed'}<del>{@render content(piece)}</del>{:else}{piece.text}{/if}{/each}</p>
    {/each}
  </div>
{/each}
