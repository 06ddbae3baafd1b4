<!-- The optional reason for a change or a decision. -->
<script lang="ts">
  import { t } from './texts';

  const BYTES_MAX = 2000;
  let { reason = $bindable() }: { reason?: string | undefined } = $props();
  const id = $props.id();
</script>

<div class="reason-field">
  <label for={id}>{t.reasons.label}</label>
  <textarea {id} rows="2" maxlength={BYTES_MAX} aria-describedby="{id}-hint" bind:value={reason}></textarea>
  <p class="quiet" id="{id}-hint">{t.rejection.visible}</p>
</div>
