<!-- An office's state, and that of its systems, with the reasons. -->
<script lang="ts">
  import Mark from './Mark.svelte';
  import type { OfficeView } from './offices';

  /** `isBrief` leaves out whatever works. */
  let { office, isBrief = false }: { office: OfficeView; isBrief?: boolean } = $props();
</script>

{#if !isBrief || office.tone === 'bad'}
  <div class="fact tone-{office.tone}">
    <Mark tone={office.tone} />
    <p><strong>{office.name}</strong> <span class="state">{office.state}</span>{#each office.reasons as reason (reason)}<span class="reason">{reason}</span>{/each}</p>
  </div>
{/if}
{#each office.systems.filter(({ tone }) => !isBrief || tone === 'bad') as { name, tone, state, reason } (name)}
  <div class="fact tone-{tone}">
    <Mark {tone} />
    <p><strong>{isBrief ? `${office.name} · ${name}` : name}</strong> <span class="state">{state}</span><span class="reason">{reason}</span></p>
  </div>
{/each}
