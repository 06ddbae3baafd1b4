<!-- Shows the question of `confirm`. Leaving the view cancels it. -->
<script lang="ts">
  import { whenUnconfirmed } from './api';
  import { confirmation } from './confirm.svelte';
  import Dialog from './Dialog.svelte';
  import ReasonField from './ReasonField.svelte';
  import { confirmEffects, warningsOf } from './surprises';
  import { t } from './texts';
  import Warnings from './Warnings.svelte';

  whenUnconfirmed((refusal) => confirmEffects(warningsOf(refusal)));

  const cancel = () => confirmation.open?.answer(false);
  const id = $props.id();
</script>

<svelte:window onpopstate={cancel} />

{#if confirmation.open}
  {const { title, text, terms, items = [], warnings = [], action, isDanger, hasReason, answer } = $derived(confirmation.open)}
  <Dialog {title} close={cancel} isWide={terms !== undefined}>
    <div {id}>
      {#if text}<p>{text}</p>{/if}
      {#if items.length > 0}<ul>{#each items as item, index (index)}<li>{item}</li>{/each}</ul>{/if}
      <Warnings {warnings} />
    </div>
    {#if terms}<div class="unseen"><terms.View changes={terms.changes} text={terms.text ?? ''} /></div>{/if}
    {#if hasReason}<ReasonField bind:reason={confirmation.reason} />{/if}
    <div class="buttons">
      <!-- The second click of a double-click was aimed at the page underneath. -->
      <button type="button" class={isDanger ? 'destructive' : 'primary'} aria-describedby={id} onclick={({ detail }) => detail < 2 && answer(true)}>{action}</button>
      <button type="button" onclick={cancel}>{t.policies.cancel}</button>
    </div>
  </Dialog>
{/if}
