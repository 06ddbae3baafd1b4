<!-- A policy's standing and stage. Unless it is brief, further badges say that a decision is open. -->
<script lang="ts">
  import type { Standing } from '../lib/answers';
  import { t } from '../lib/texts';
  import StandingBadge from './StandingBadge.svelte';
  import { isAdoptedStage, standingWord, type Status } from './status';

  let { policy, standing, isBrief = false }: { policy: Status; standing: Standing | undefined; isBrief?: boolean } = $props();
  const { stage, change_pending, disputed } = $derived(policy);
  const stageWord = $derived(stage && t.policies.stages[stage]);
  const isRepeat = $derived(standing !== undefined && standingWord(standing, stage) === stageWord);
</script>

<span class="policy-status">
  {#if standing}<StandingBadge {standing} {stage} />{/if}
  {#if stageWord && !isRepeat}<span class={isAdoptedStage(stage) ? 'quiet' : 'badge warning'}>{stageWord}</span>{/if}
  {#if change_pending && !isBrief}<span class="badge warning">{t.policies.changed}</span>{/if}
  {#if disputed && !isBrief}<span class="badge bad">{t.policies.disputed}</span>{/if}
</span>
