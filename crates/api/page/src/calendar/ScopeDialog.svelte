<!-- Which of a series is meant. -->
<script lang="ts">
  import Dialog from '../lib/Dialog.svelte';
  import { t } from '../lib/texts';
  import type { Scope } from './moving';

  let { title, choose }: { title: string; choose: (scope: Scope | null) => void } = $props();
</script>

<Dialog title={t.event.which} close={() => choose(null)}>
  <p>{t.event.isSeries(title)}</p>
  <div class="buttons">
    <button type="button" class="primary" onclick={() => choose('one')}>{t.event.one}</button>
    <button type="button" onclick={() => choose('following')}>{t.event.following}</button>
    <button type="button" onclick={() => choose('all')}>{t.event.series}</button>
    <button type="button" onclick={() => choose(null)}>{t.event.leave}</button>
  </div>
</Dialog>
