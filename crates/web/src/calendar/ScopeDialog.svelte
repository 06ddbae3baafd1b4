<!-- Which of a series is meant. -->
<script lang="ts">
  import Dialog from '../lib/Dialog.svelte';
  import { t } from '../lib/texts';
  import type { Scope } from './moving';

  let { heading = t.event.which, title, note, canSplit, choose }: { heading?: string; title: string; note?: string | undefined; canSplit: boolean; choose: (scope: Scope | null) => void } = $props();
</script>

<Dialog title={heading} close={() => choose(null)}>
  <p>{t.event.isSeries(title)} {note}</p>
  <div class="buttons">
    <button type="button" class="primary" onclick={() => choose('one')}>{t.event.one}</button>
    {#if canSplit}<button type="button" onclick={() => choose('following')}>{t.event.following}</button>{/if}
    <button type="button" onclick={() => choose('all')}>{t.event.series}</button>
    <button type="button" onclick={() => choose(null)}>{t.event.leave}</button>
  </div>
</Dialog>
