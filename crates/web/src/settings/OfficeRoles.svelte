<!-- Chooses an office's role. An auditor only reads, so it cannot approve. -->
<script module lang="ts">
  const ROLES = ['office', 'admin', 'auditor'] as const;
  export type OfficeRole = (typeof ROLES)[number];
</script>

<script lang="ts">
  import { t } from '../lib/texts';

  let { role = $bindable(), approver = $bindable(), isFixed = false }: { role: OfficeRole; approver: boolean; isFixed?: boolean } = $props();
  const id = $props.id();
</script>

<fieldset>
  <legend>{t.network.may}</legend>
  {#each ROLES as choice (choice)}
    <label><input type="radio" name={id} value={choice} bind:group={role} disabled={isFixed} /> {t.network.roles[choice]} <span class="quiet">{t.network.does[choice]}</span></label>
  {/each}
  {#if role !== 'auditor'}<label><input type="checkbox" bind:checked={approver} /> {t.network.roles.approver} <span class="quiet">{t.network.does.approver}</span></label>{/if}
</fieldset>
