<!-- A policy's open conflicts. -->
<script lang="ts">
  import ConflictCard from '../conflicts/ConflictCard.svelte';
  import type { Conflict, Policy } from '../lib/types';

  interface Props {
    policy: Policy;
    conflicts: Conflict[];
    problem: string | null;
    /** Called after the user has resolved one. */
    resolved: () => unknown;
    /** Runs the approval of a side. */
    decide?: (approve: () => Promise<boolean>) => Promise<boolean>;
  }
  let { policy, conflicts, problem, resolved, decide }: Props = $props();
</script>

{#if problem}<p class="problem" role="alert">{problem}</p>{/if}
{#each conflicts as conflict (conflict.id)}
  <ConflictCard {conflict} {policy} {resolved} {decide} />
{/each}
