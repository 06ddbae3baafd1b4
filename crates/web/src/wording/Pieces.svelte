<!-- A text or a value, with its removals and additions marked. -->
<script lang="ts">
  import Download from '../policies/Download.svelte';
  import { t } from '../policies/texts';
  import type { Piece } from './pieces';
  import { textOf, withoutAddresses } from './words';
  import Words from './Words.svelte';

  let { pieces }: { pieces: Piece[] } = $props();

  function gapBefore({ is, words: [first], isWhole }: Piece, previous: Piece | undefined): string {
    if (!previous || !first || isWhole || previous.isWhole) return '';
    if (previous.is !== 'removed') return first.gap;
    // A replacement stands close to what it replaces. A word that now begins the text needs a space after the removed ones.
    return is === 'added' ? '' : first.gap || (/^\p{L}/u.test(first.text) ? ' ' : '');
  }
</script>

{#snippet content({ words, file }: Piece)}{#if file}<Download {file} text={textOf(words)} />{:else}<Words {words} />{/if}{/snippet}

{#each pieces as piece, place (place)}
  {gapBefore(piece, pieces[place - 1])}{#if piece.is === 'added'}<ins class={{ whole: piece.isWhole }}>{@render content(piece)}</ins>
  {:else if piece.is === 'removed'}<del class={{ whole: piece.isWhole }}>{@render content(piece)}</del>
  {:else if piece.is === 'restyled'}<span class="restyled"><Words words={withoutAddresses(piece.words)} /></span>
  {:else}<Words words={withoutAddresses(piece.words)} />{/if}
{/each}{#if pieces.some(({ is }) => is === 'restyled')}<span class="badge">{t.wording.restyled}</span>{/if}
