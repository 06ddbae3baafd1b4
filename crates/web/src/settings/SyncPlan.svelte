<!-- What the first sync with a calendar would do. -->
<script lang="ts">
  import type { SyncPreview } from '../lib/answers';
  import { t } from './texts';

  let { plan }: { plan: SyncPreview } = $props();

  const TITLES_MAX = 20;
  const actions = $derived((['delete', 'update', 'create', 'import', 'skip'] as const).filter((action) => plan.counts[action]));
</script>

<p><strong>{actions.length > 0 ? t.setup.plan : t.setup.noChanges}</strong></p>
{#each actions as action (action)}
  {const changes = $derived(plan.changes.filter((change) => change.action === action).slice(0, TITLES_MAX))}
  <details open={action === 'delete' || actions.length === 1}>
    <summary class={{ danger: action === 'delete' }}>{t.setup.actions[action]}: {plan.counts[action]!.toLocaleString()}</summary>
    <ul>
      {#each changes as { uid, title, has_attendees, problem }, index (index)}
        <li>{title || uid} <span class="quiet">{[has_attendees && t.setup.hasAttendees, problem].filter(Boolean).join(' · ')}</span></li>
      {/each}
      {#if plan.counts[action]! > changes.length}<li>{t.calendar.more(plan.counts[action]! - changes.length)}</li>{/if}
    </ul>
  </details>
{/each}
