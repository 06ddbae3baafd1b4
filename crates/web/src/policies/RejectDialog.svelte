<!-- Asks an approver why a proposal or a pending change is rejected. -->
<script lang="ts">
  import Dialog from '../lib/Dialog.svelte';
  import { t } from '../lib/texts';

  interface Props {
    reason: string;
    /** Whether an approved version stays in effect. */
    isChange: boolean;
    /** The name of the change, if others stay pending. */
    only: string | undefined;
    reject: () => void;
    close: () => void;
  }
  let { reason = $bindable(), isChange, only, reject, close }: Props = $props();
  const id = $props.id();
</script>

<Dialog title={isChange ? t.rejection.ofChange : t.rejection.ofProposal} {close}>
  <form class="policy-form" onsubmit={(event) => (event.preventDefault(), reject())}>
    <p>{only ? `${only}. ${t.review.othersStay}` : isChange ? t.rejection.keepsApproved : t.authoring.returns}</p>
    <label for={id}>{t.rejection.reason}</label>
    <!-- svelte-ignore a11y_autofocus -->
    <textarea {id} rows="3" aria-describedby="{id}-hint" bind:value={reason} required autofocus {@attach (input) => input.setCustomValidity(reason.trim() === '' ? t.rejection.required : '')}></textarea>
    <p class="quiet" id="{id}-hint">{t.rejection.visible}</p>
    <div class="buttons">
      <button class="destructive">{t.rejection.reject}</button>
      <button type="button" onclick={close}>{t.policies.cancel}</button>
    </div>
  </form>
</Dialog>
