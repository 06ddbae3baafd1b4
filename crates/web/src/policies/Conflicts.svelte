<!-- A policy's open conflicts. -->
<script lang="ts">
  import ConflictCard from '../conflicts/ConflictCard.svelte';
  import { directory } from '../lib/directory.svelte';
  import { t } from '../lib/texts';
  import type { Conflict, Policy } from '../lib/types';
  import { adoptedOf, amendmentsOf } from './amendments';
  import { formOf } from './form';
  import { forms } from './forms.svelte';
  import type { Draft } from './proposal';

  interface Props {
    policy: Policy;
    conflicts: Conflict[];
    problem: string | null;
    edit: (draft: Draft) => void;
    /** Called after the user has resolved one. */
    resolved: () => unknown;
    /** Runs the approval of a side. */
    decide?: (approve: () => Promise<boolean>) => Promise<boolean>;
  }
  let { policy, conflicts, problem, edit, resolved, decide }: Props = $props();

  /** The adopted text is the base of the merge. With an amended text, the editor could correct another period. From level 4, the node has merged the texts. */
  const base = $derived(!directory.hasLevel4 && policy.changed && !amendmentsOf(policy.content).some(([, fields]) => 'description' in fields) ? adoptedOf(policy)?.content.description : undefined);

  /** Reopens the other author's edit. Saving merges it into the current text, and asks about passages that both changed. */
  function combine(text: string, description: string) {
    const event = { ...forms.loaded!.draftOf(policy).seen.event, description };
    edit({ seen: { event }, form: { ...formOf(event), text }, isAmendment: false });
  }
</script>

{#if problem}<p class="problem" role="alert">{problem}</p>{/if}
{#each conflicts as conflict (conflict.id)}
  {const other = $derived(conflict.values.length === 2 && conflict.values[1]!.value)}
  <ConflictCard {conflict} {policy} {resolved} {decide}>
    {#if forms.loaded && conflict.path === 'description' && base !== undefined && typeof other === 'string'}
      <button type="button" onclick={() => combine(other, base)}>{t.needs.combine}</button>
    {/if}
  </ConflictCard>
{/each}
