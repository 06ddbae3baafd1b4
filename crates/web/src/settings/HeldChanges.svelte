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
  let held = $state.raw<string[]>([]);
  const count = $derived(held.length);

  const listHeld = async () => (held = (await post<HeldChanges>(path, { keep: 'fasti', dry_run: true })).uids);
  $effect(() => {
    void problem;
    listHeld().catch(() => (held = []));
  });

  async function keep(side: 'fasti' | 'remote') {
    // A change that is held while the dialog is open stays held.
    const uids = held;
    const action = t.held[side](system.name);
    if (!(await confirm({ title: action, text: `${t.held.about(count, system.name)} ${t.frame.isFinal}`, action, isDanger: side === 'remote' }))) return;
    await undoably(() => post(path, { keep: side, uids }), t.event.saved(system.name));
  }
</script>

{#if count > 0}
  <p>{t.held.about(count, system.name)}</p>
  <div class="buttons">
    {#each ['fasti', 'remote'] as const as side (side)}<button type="button" onclick={() => keep(side)}>{t.held[side](system.name)}</button>{/each}
  </div>
{:else}<p class="url" lang="en">{problem}</p>{/if}
