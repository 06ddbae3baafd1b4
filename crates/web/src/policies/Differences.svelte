<!-- Formatted effects, with removals and additions marked. -->
<script lang="ts">
  import { scrolls } from '../lib/scrolls';
  import { t } from '../lib/texts';
  import { briefly } from '../wording/brief';
  import type { Passage } from '../wording/passages';
  import type { Piece } from '../wording/pieces';
  import Pieces from '../wording/Pieces.svelte';
  import { textOf, withoutAddresses } from '../wording/words';
  import type { Difference } from './differences';

  let { changes, isBrief = false }: { changes: Difference[]; isBrief?: boolean } = $props();
  const { shown, omitted } = $derived(isBrief ? briefly(changes) : { shown: changes, omitted: 0 });
  const nameOf = (head: Piece[] = []): string => textOf(withoutAddresses(head.filter(({ is }) => is !== 'removed').flatMap(({ words }) => words)));

  /** A section is named once, and not at all above its own changed heading. */
  function captionOf(passage: Passage, previous: Passage | undefined): string | undefined {
    const isNamed = passage.heading === previous?.heading || ('pieces' in passage && passage.isHeading);
    return isNamed ? undefined : passage.heading;
  }
</script>

{#each shown as { key, name, scope, passages }, place (place)}
  <div class={['difference', { 'of-text': key === 'text' }]}>
    <span class="term"><strong>{name}</strong> {#if scope}<span class="quiet">{scope}</span>{/if}</span>
    {#each passages as passage, place (place)}
      {const caption = $derived(captionOf(passage, passages[place - 1]))}
      {#if 'table' in passage}
        <div class="scroll" {@attach scrolls}>
          <table>
            {#if caption}<caption>{caption}</caption>{/if}
            <thead><tr>{#each passage.table.head as pieces, column (column)}<th scope="col"><Pieces {pieces} /></th>{/each}</tr></thead>
            <tbody>
              {#each passage.table.rows as row, index (index)}
                <tr>{#each row as pieces, column (column)}<td data-column={nameOf(passage.table.head[column])}><Pieces {pieces} /></td>{/each}</tr>
              {/each}
            </tbody>
          </table>
        </div>
      {:else}
        {#if caption}<p class="section quiet">{caption}</p>{/if}
        <p class={['passage', { 'is-value': passage.isValue }]} dir={passage.isValue ? 'ltr' : 'auto'}>
          {#if passage.marker?.length}<span class="list-number"><Pieces pieces={passage.marker} /></span>{/if}
          <span><Pieces pieces={passage.pieces} /></span>
        </p>
      {/if}
    {/each}
  </div>
{/each}
{#if omitted > 0}<p class="quiet">{t.review.omitted(omitted)}</p>{/if}
