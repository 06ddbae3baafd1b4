<!-- One choice in a conflict's card or in the policy form: its author, its result, and the control that selects it. -->
<script lang="ts">
  import type { Snippet } from 'svelte';
  import { t } from '../lib/texts';
  import Prose from '../policies/Prose.svelte';
  import Excerpts from './Excerpts.svelte';
  import type { Result } from './results';

  interface Props {
    name: string;
    day?: string | undefined;
    note?: string | undefined;
    badge?: string | undefined;
    result: Result;
    /** Its author's reasons. */
    reasons?: string[] | undefined;
    /** Gets the ID of the element that describes the control. */
    children: Snippet<[string]>;
  }
  let { name, day, note, badge, result, reasons = [], children }: Props = $props();
  const id = $props.id();
  let showsWhole = $state(false);
</script>

<div class="alternative" role="group" aria-label={name || undefined}>
  <div {id}>
    {#if name || badge}<p class="author"><strong>{name}</strong> {#if badge}<span class="badge">{badge}</span>{/if}</p>{/if}
    {#if day}<p class="from-day">{day}</p>{/if}
    {#if note}<p class="quiet">{note}</p>{/if}
    <Excerpts excerpts={result.excerpts} kind="result" />
    {#each reasons as reason (reason)}<blockquote class="why" dir="auto"><span class="quiet">{t.rejection.reason}</span> {reason}</blockquote>{/each}
  </div>
  {#if result.whole}
    <details bind:open={showsWhole}>
      <summary class="quiet">{t.needs.showWhole}</summary>
      {#if showsWhole}<div class="whole-text"><Prose text={result.whole} level={3} /></div>{/if}
    </details>
  {/if}
  <div class="control">{@render children(id)}</div>
</div>
