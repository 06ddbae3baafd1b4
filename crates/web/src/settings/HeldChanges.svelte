<!-- The problem of a synced calendar. If it holds changes, such as many deletions at once, the user decides on them here. -->
<script lang="ts">
  import type { HeldChanges } from '../lib/answers';
  import { post, segment } from '../lib/api';
  import { confirm } from '../lib/confirm.svelte';
  import { undoably } from '../lib/notices.svelte';
  import type { Subscription } from '../lib/types';
  import { t } from './texts';

  let { system }: { system: Subscription } = $props();
  const path = $derived(`/v1/subscriptions/${segment(system.id)}/resolve`);
  const problem = $derived(system.problem);
  let count = $state(0);

  const countHeld = async () => (count = (await post<HeldChanges>(path, { keep: 'fasti', dry_run: true })).uids.length);
  $effect(() => {
    void problem;
    countHeld().catch(() => (count = 0));
  });

  async function keep(side: 'fasti' | 'remote') {
    const action = t.held[side](system.name);
    if (!(await confirm({ title: action, text: `${t.held.about(count, system.name)} ${t.frame.isFinal}`, action, isDanger: side === 'remote' }))) return;
    await undoably(() => post(path, { keep: side }), t.event.saved(system.name));
  }
</script>

{#if count > 0}
  <p>{t.held.about(count, system.name)}</p>
  <div class="buttons">
    {#each ['fasti', 'remote'] as const as side (side)}<button type="button" onclick={() => keep(side)}>{t.held[side](system.name)}</button>{/each}
  </div>
{:else}<p class="url" lang="en">{problem}</p>{/if}
