<!-- A policy's text on one day. A long one has contents, and a search opens it at the best passage. -->
<script lang="ts">
  import { bestMatches } from '../lib/matches';
  import { t } from '../lib/texts';
  import type { CalendarEvent } from '../lib/types';
  import Contents, { sectionsOf, type Section } from './Contents.svelte';
  import Prose from './Prose.svelte';
  import { textOf } from './text';

  /** `words` are those of the search that led here. */
  let { content, level = 2, words = '' }: { content: CalendarEvent; level?: number; words?: string } = $props();

  /** About one printed page. */
  const LONG_TEXT_CHARS = 2000;
  const SECTIONS_MIN = 3;

  const text = $derived(textOf(content));
  let sections = $state.raw<Section[]>([]);
  const hasContents = $derived(text.length >= LONG_TEXT_CHARS && sections.length >= SECTIONS_MIN);
  /** The search whose passage was shown. An edit that arrives later must not scroll back to it. */
  let revealed = '';

  function rendered(prose: HTMLElement): void {
    sections = sectionsOf(prose);
    // The contents narrow the text, which moves the passage.
    if (words !== revealed) requestAnimationFrame(() => revealPassage(prose));
  }

  function revealPassage(prose: HTMLElement): void {
    const elements = [...prose.querySelectorAll<HTMLElement>('h2, h3, h4, h5, h6, p, li, tr, span')];
    const best = bestMatches(elements, ({ innerText }) => innerText, words);
    // A clause also contains the words of its subclauses, so take the innermost element.
    const passage = best.find((element, index) => !element.contains(best[index + 1] ?? null));
    revealed = passage ? words : '';
    if (!passage) return;

    passage.tabIndex = -1;
    passage.focus({ preventScroll: true });
    (passage.querySelector('mark') ?? passage).scrollIntoView({ block: 'center' });
  }
</script>

{#if text}
  <div class={['policy-text', { 'has-contents': hasContents }]}>
    {#if hasContents}<Contents {sections} />{/if}
    <Prose {text} {level} {words} {rendered} />
  </div>
{:else}
  <p class="quiet">{t.policies.noText}</p>
{/if}
