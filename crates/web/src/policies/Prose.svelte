<!-- A policy's text. Markdown tokens become elements, so the text can neither inject HTML nor hide words from an approver. -->
<script lang="ts">
  import type { MarkedToken, Token } from 'marked';
  import Linked from '../lib/Linked.svelte';
  import Matches from '../lib/Matches.svelte';
  import { scrolls } from '../lib/scrolls';
  import { tokensOf } from '../wording/parser.svelte';
  import { hasClauseNumber, isPlainLink, isPlainTable, NESTING_MAX, targetOf } from '../wording/tokens';

  interface Props {
    text: string;
    /** The level of the text's main headings on the page. */
    level?: number;
    /** A search's words, which are marked. */
    words?: string;
    /** Called whenever the formatted text has changed on the page. */
    rendered?: (prose: HTMLElement) => void;
  }
  let { text, level = 2, words = '', rendered }: Props = $props();

  const blocks = $derived(tokensOf(text) as MarkedToken[] | undefined);
  const topDepth = $derived(Math.min(6, ...(blocks ?? []).flatMap((token) => (token.type === 'heading' ? token.depth : []))));
  const TAGS = { paragraph: 'p', blockquote: 'blockquote', strong: 'strong', em: 'em' };
  /** Lets a paste restore a heading's level. An attribute on a dynamic element would add 1 kB of Svelte to the first load. */
  const recordDepth = (depth: number) => (heading: Element) => heading.setAttribute('data-fasti-depth', String(depth));
  /** A right-to-left list has its markers on the right. */
  const followText = (list: Element) => list.setAttribute('dir', 'auto');
</script>

{#snippet render(tokens: Token[], depth: number)}
  {#each tokens as MarkedToken[] as token, index (index)}
    {#if depth > NESTING_MAX}{token.raw}
    {:else if token.type === 'heading'}<svelte:element this={`h${Math.min(6, level + Math.max(0, token.depth - topDepth))}`} {@attach recordDepth(token.depth)}>{@render render(token.tokens, depth + 1)}</svelte:element>
    {:else if token.type === 'paragraph' || token.type === 'blockquote' || token.type === 'strong' || token.type === 'em'}<svelte:element this={TAGS[token.type]}>{@render render(token.tokens, depth + 1)}</svelte:element>
    {:else if token.type === 'list'}
      <svelte:element this={token.ordered ? 'ol' : 'ul'} {@attach followText}>
        <!-- Clauses are cited by number, so they are never renumbered. -->
        {#each token.items as item, index (index)}<li value={token.ordered ? parseInt(item.raw) : undefined} class={{ clause: !token.ordered && hasClauseNumber(item) }}>{@render render(item.tokens, depth + 1)}</li>{/each}
      </svelte:element>
    {:else if token.type === 'table' && isPlainTable(token)}
      <div class="scroll" {@attach scrolls}>
        <table>
          <thead><tr>{#each token.header as cell, index (index)}<th scope="col">{@render render(cell.tokens, depth + 1)}</th>{/each}</tr></thead>
          <tbody>{#each token.rows as row, index (index)}<tr>{#each row as cell, index (index)}<td>{@render render(cell.tokens, depth + 1)}</td>{/each}</tr>{/each}</tbody>
        </table>
      </div>
    {:else if token.type === 'link' && isPlainLink(token)}<a href={token.href} title={targetOf(token)} target="_blank" rel="external noopener noreferrer">{@render render(token.tokens, depth + 1)}</a>
    {:else if token.type === 'text' && token.tokens}{@render render(token.tokens, depth + 1)}
    {:else if token.type === 'escape'}{token.text}
    {:else if token.type === 'codespan'}<code>{token.text}</code>
    {:else if token.type === 'br'}<br />
    {:else if token.type === 'hr'}<hr />
    {:else if token.type !== 'space'}<svelte:element this={depth === 0 ? 'p' : 'span'} class="verbatim">{#if words}<Matches text={token.raw} {words} />{:else}{token.raw}{/if}</svelte:element>
    {/if}
  {/each}
{/snippet}

<div class="text prose" {@attach (prose) => blocks && rendered?.(prose)}>{#if blocks}{@render render(blocks, 0)}{:else}<p class="verbatim"><Linked {text} /></p>{/if}</div>
