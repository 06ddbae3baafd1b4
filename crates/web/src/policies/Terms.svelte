<!-- A policy's fields, documents and text on one day. -->
<script lang="ts">
  import Linked from '../lib/Linked.svelte';
  import { href } from '../lib/route.svelte';
  import { t } from '../lib/texts';
  import type { CalendarEvent } from '../lib/types';
  import Download from './Download.svelte';
  import Prose from './Prose.svelte';
  import { detailsOf, textOf } from './text';

  let { content }: { content: CalendarEvent } = $props();
</script>

<dl class="parts">
  {#each detailsOf(content) as { key, name, value, file }, index (index)}
    <div><dt>{name}</dt><dd>{#if file}<Download {file} text={value} />{:else if key === 'replaces'}<a href={href('policies', value)}>{value}</a>{:else}<Linked text={value} />{/if}</dd></div>
  {/each}
</dl>
{#if textOf(content)}<Prose text={textOf(content)} />{:else}<p class="quiet">{t.policies.noText}</p>{/if}
