<!-- A policy's fields and documents on one day. -->
<script lang="ts">
  import Linked from '../lib/Linked.svelte';
  import { href } from '../lib/route.svelte';
  import type { CalendarEvent } from '../lib/types';
  import Download from './Download.svelte';
  import { detailsOf } from './text';

  let { content }: { content: CalendarEvent } = $props();
  const details = $derived(detailsOf(content));
</script>

{#if details.length > 0}
  <dl class="parts">
    {#each details as { key, name, value, file }, index (index)}
      <div><dt>{name}</dt><dd>{#if file}<Download {file} text={value} />{:else if key === 'replaces'}<a href={href('policies', value)}>{value}</a>{:else}<Linked text={value} />{/if}</dd></div>
    {/each}
  </dl>
{/if}
