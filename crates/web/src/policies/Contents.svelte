<!-- A long text's table of contents. It stays in sight: beside the text on a wide screen, and otherwise folded above it. -->
<script module lang="ts">
  export interface Section {
    title: string;
    isSubsection: boolean;
    heading: HTMLElement;
  }

  /** The two highest levels of headings. A single heading above all others is the text's title, and is left out. */
  export function sectionsOf(prose: HTMLElement): Section[] {
    const headings = [...prose.querySelectorAll<HTMLElement>(':scope > :is(h2, h3, h4, h5, h6)')].filter(({ textContent }) => textContent);
    const hasTitle = headings.slice(1).every(({ tagName }) => tagName > headings[0]!.tagName);
    if (hasTitle) headings.shift();

    const levels = [...new Set(headings.map(({ tagName }) => tagName))].sort().slice(0, 2);
    return headings
      .filter(({ tagName }) => levels.includes(tagName))
      .map((heading) => ({ title: heading.textContent, isSubsection: heading.tagName !== levels[0], heading }));
  }
</script>

<script lang="ts">
  import { t } from '../lib/texts';

  let { sections }: { sections: Section[] } = $props();

  /** The same width as in document.css. */
  const wide = matchMedia('(min-width: 75rem)');
  let isWide = $state(wide.matches);
  let isOpen = $derived(isWide);

  function jumpTo(heading: HTMLElement): void {
    isOpen = isWide;
    heading.tabIndex = -1;
    heading.focus({ preventScroll: true });
    heading.scrollIntoView();
  }
</script>

<svelte:window onresize={() => (isWide = wide.matches)} />

<nav class="text-contents screen" aria-label={t.report.contents}>
  <details bind:open={isOpen}>
    <summary>{t.report.contents}</summary>
    <ol>
      {#each sections as { title, isSubsection, heading }, index (index)}
        <li class={{ subsection: isSubsection }}><button type="button" class="plain" onclick={() => jumpTo(heading)}>{title}</button></li>
      {/each}
    </ol>
  </details>
</nav>
