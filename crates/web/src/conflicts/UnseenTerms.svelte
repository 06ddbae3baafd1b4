<!-- What approving a side adopts beyond its card, for the confirmation. -->
<script lang="ts">
  import Differences from '../policies/Differences.svelte';
  import Prose from '../policies/Prose.svelte';
  import type { Unseen } from '../policies/differences';

  let { changes, text }: Unseen = $props();
</script>

<Differences {changes} />
{#if text}<Prose {text} level={3} />{/if}
