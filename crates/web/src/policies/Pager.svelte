<!-- Shows a long list one page at a time, and all of it in print. -->
<script lang="ts" generics="T">
  import type { Snippet } from 'svelte';
  import { printing } from '../lib/printing.svelte';
  import { t } from './texts';

  let { items, children }: { items: T[]; children: Snippet<[T[]]> } = $props();

  const PAGE = 50;
  let wanted = $state(0);
  const pages = $derived(Math.max(1, Math.ceil(items.length / PAGE)));
  const page = $derived(Math.min(wanted, pages - 1));

  export function rewind(): void {
    wanted = 0;
  }
</script>

{@render children(printing.isActive ? items : items.slice(page * PAGE, (page + 1) * PAGE))}
{#if pages > 1}
  <p class="pager screen">
    <button type="button" disabled={page === 0} onclick={() => (wanted = page - 1)}>{t.calendar.before}</button>
    <span role="status">{t.overview.page(page + 1, pages)}</span>
    <button type="button" disabled={page === pages - 1} onclick={() => (wanted = page + 1)}>{t.calendar.after}</button>
  </p>
{/if}
