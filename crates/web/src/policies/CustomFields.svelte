<!-- Edits a policy's custom fields, such as a budget. -->
<script lang="ts">
  import { tick } from 'svelte';
  import { t } from '../lib/texts';
  import { nameProblem, valueProblem, type CustomField } from './custom';
  import { spoken } from './text';

  let { fields = $bindable() }: { fields: CustomField[] } = $props();
  const id = $props.id();
  let fieldset: HTMLElement;

  async function update(all: CustomField[], focused: string) {
    fields = all;
    await tick();
    [...fieldset.querySelectorAll<HTMLElement>(focused)].at(-1)?.focus();
  }
</script>

<fieldset bind:this={fieldset}>
  <legend>{t.terms.fields}</legend>
  {#each fields as field, index (field)}
    {const label = $derived(field.isNew ? t.terms.fieldValue(index + 1) : undefined)}
    {const validate = $derived((input: HTMLInputElement | HTMLTextAreaElement) => input.setCustomValidity(valueProblem(field)))}
    <div class="custom">
      {#if field.isNew}
        <div class="choices">
          <input class="grows" aria-label={t.terms.fieldName(index + 1)} placeholder={t.rooms.name} bind:value={field.name} required pattern=".*\S.*" autocomplete="off" {@attach (input) => input.setCustomValidity(nameProblem(field, fields))} />
          <select aria-label={t.terms.fieldKind(index + 1)} bind:value={field.kind}>{#each Object.entries(t.terms.kinds) as [value, name] (value)}<option {value}>{name}</option>{/each}</select>
        </div>
      {:else}<label for="{id}-{index}">{spoken(field.name)}</label>{/if}
      {#if field.kind === 'boolean'}
        <input id="{id}-{index}" type="checkbox" bind:checked={() => field.value === 'true', (isOn) => (field.value = String(isOn))} />
      {:else if field.kind === 'number'}
        <input id="{id}-{index}" aria-label={label} inputmode="decimal" autocomplete="off" bind:value={field.value} {@attach validate} />
      {:else}
        <textarea id="{id}-{index}" aria-label={label} rows="1" bind:value={field.value} {@attach validate}></textarea>
      {/if}
      <button type="button" class="plain" aria-label={t.terms.removeField(index + 1)} onclick={() => update(fields.filter((other) => other !== field), 'button')}>✕</button>
    </div>
  {/each}
  <button type="button" class="small" onclick={() => update([...fields, { name: '', kind: 'text', value: '', isNew: true }], '.grows')}>{t.terms.addField}</button>
</fieldset>
