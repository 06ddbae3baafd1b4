<!-- What a policy is made of. -->
<script lang="ts">
  import { t } from '../lib/texts';
  import type { Form } from './form';

  let { form = $bindable() }: { form: Form } = $props();
  const id = $props.id();
</script>

<label for="{id}-title">{t.policies.name}</label>
<input id="{id}-title" bind:value={form.title} required autocomplete="off" />
<div class="when">
  <label>{t.policies.first} <input type="date" bind:value={form.first} required /></label>
  <label>{t.policies.last} <input type="date" min={form.first} bind:value={form.last} /></label>
</div>
<label for="{id}-text">{t.policies.text}</label>
<textarea id="{id}-text" rows="10" bind:value={form.text}></textarea>
