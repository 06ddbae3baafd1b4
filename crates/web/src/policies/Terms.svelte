<!-- A policy's text on one day. -->
<script lang="ts">
  import { t } from '../lib/texts';
  import type { CalendarEvent } from '../lib/types';
  import Prose from './Prose.svelte';
  import { textOf } from './text';

  let { content, level = 2 }: { content: CalendarEvent; level?: number } = $props();
</script>

{#if textOf(content)}<Prose text={textOf(content)} {level} />{:else}<p class="quiet">{t.policies.noText}</p>{/if}
