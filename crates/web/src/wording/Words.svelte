<!-- Words with their formatting. The gap before the first one is left to the caller, so that a mark does not begin with a space. -->
<script lang="ts">
  import { withGap, type Word } from './words';

  let { words }: { words: Word[] } = $props();

  const spans = $derived.by(() => {
    const joined: Word[] = [];
    for (const word of withGap('', words)) {
      const last = joined.at(-1);
      if (last?.style === word.style) last.text += word.gap + word.text;
      else joined.push({ ...word });
    }
    return joined;
  });
</script>

{#snippet code({ text, style }: Word)}{#if style.isCode}<code>{text}</code>{:else if style.isAddress}<span class="address">{text}</span>{:else}{text}{/if}{/snippet}
{#snippet italic(span: Word)}{#if span.style.isItalic}<em>{@render code(span)}</em>{:else}{@render code(span)}{/if}{/snippet}
{#snippet bold(span: Word)}{#if span.style.isBold || span.style.level}<strong>{@render italic(span)}</strong>{:else}{@render italic(span)}{/if}{/snippet}

{#each spans as span, index (index)}
  {const { href } = $derived(span.style)}
  {span.gap}{#if href}<a {href} title={href} target="_blank" rel="external noopener noreferrer">{@render bold(span)}</a>{:else}{@render bold(span)}{/if}
{/each}
