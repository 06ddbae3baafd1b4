<!-- Warns that the Approver role is of no use at an office that does not approve. -->
<script lang="ts">
  import { directory } from '../lib/directory.svelte';
  import { t } from '../lib/texts';

  let { role }: { role: string } = $props();
  const cannotApprove = $derived(directory.offices.some(({ self, roles }) => self && !roles.includes('approver')));
</script>

{#if role === 'approver' && cannotApprove}<p class="note warn" role="status">{t.users.cannotApprove}</p>{/if}
