<!-- Formatted effects, with removals and additions marked. -->
<script lang="ts">
  import { scrolls } from '../lib/scrolls';
  import { t } from '../lib/texts';
  import { briefly } from './brief';
  import Download from './Download.svelte';
  import type { Difference } from './differences';
  import type { Piece } from './passages';

  let { changes, isBrief = false }: { changes: Difference[]; isBrief?: boolean } = $props();
  const { shown, omitted } = $derived(isBrief ? briefly(changes) : { shown: changes, omitted: 0 });
  const nameOf = (head: Piece[] = []): string => head.filter(({ is }) => is !== 'removed').map(({ text }) => text).join('');
</script>

{#snippet content({ text, file }: Piece)}{#if file}<Download {file} {text} />{:else}{text}{/if}{/snippet}

{#snippet marked(pieces: Piece[])}
  {#each pieces as piece, place (place)}
    {#if piece.is === 'added'}<ins>{@render content(piece)}</ins>
    {:else if piece.is === 'removed'}<del>{@render content(piece)}</del>
    {:else}{piece.text}{/if}
  {/each}
{/snippet}

{#each shown as { key, name, scope, passages }, place (place)}
  <div class="difference" class:of-text={key === 'text'}>
    <span class="term"><strong>{name}</strong> {#if scope}<span class="quiet">{scope}</span>{/if}</span>
    {#each passages as passage, place (place)}
      {#if 'table' in passage}
        <div class="scroll" {@attach scrolls}>
          <table>
            {#if passage.heading}<caption>{passage.heading}</caption>{/if}
            <thead><tr>{#each passage.table.head as cell, column (column)}<th scope="col">{@render marked(cell)}</th>{/each}</tr></thead>
            <tbody>
              {#each passage.table.rows as row, index (index)}
                <tr>{#each row as cell, column (column)}<td data-column={nameOf(passage.table.head[column])}>{@render marked(cell)}</td>{/each}</tr>
              {/each}
            </tbody>
          </table>
        </div>
      {:else}
        <p>{#if passage.heading}<span class="quiet">{passage.heading}</span>{/if}{@render marked(passage.pieces)}</p>
      {/if}
    {/each}
  </div>
{/each}
{#if omitted > 0}<p class="quiet">{t.review.omitted(omitted)}</p>{/if}
