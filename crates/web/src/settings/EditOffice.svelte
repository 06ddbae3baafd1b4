<!-- Renames an office, or changes its roles. -->
<script lang="ts">
  import { untrack } from 'svelte';
  import { ask, explain, segment } from '../lib/api';
  import Dialog from '../lib/Dialog.svelte';
  import { notices } from '../lib/notices.svelte';
  import { difference } from '../lib/patch';
  import { readable } from '../lib/surprises';
  import { t } from '../lib/texts';
  import type { Member } from '../lib/types';
  import OfficeRoles, { type OfficeRole } from './OfficeRoles.svelte';

  let { member, close }: { member: Member; close: () => void } = $props();
  const id = $props.id();

  const before = untrack((): { name: string; role: OfficeRole; approver: boolean } => ({
    name: member.name,
    role: member.roles.includes('admin') ? 'admin' : member.roles.every((role) => role === 'auditor') ? 'auditor' : 'office',
    approver: member.roles.includes('approver'),
  }));
  const form = $state({ ...before });
  let problem = $state<string | null>(null);

  async function save(event: SubmitEvent) {
    event.preventDefault();
    const patch = difference(before, { ...form, name: form.name.trim(), approver: form.approver && form.role !== 'auditor' });
    if (Object.keys(patch).length === 0) return close();
    try {
      const { body } = await ask<{ name: string; warnings?: string[] }>('PATCH', `/v1/members/${segment(member.office)}`, patch);
      notices.tell(t.network.updated(body.name));
      for (const text of readable(body.warnings ?? [])) notices.show({ text, isReminder: true });
      close();
    } catch (error) {
      problem = explain(error);
    }
  }
</script>

<Dialog title={t.network.edit} {close}>
  <form class="policy-form" onsubmit={save}>
    <label for={id}>{t.network.itsName}</label>
    <input {id} bind:value={form.name} required autocomplete="off" />
    <OfficeRoles bind:role={form.role} bind:approver={form.approver} isFixed={member.self} />
    {#if problem}<p class="problem" role="alert">{problem}</p>{/if}
    <div class="buttons"><button class="primary">{t.event.add}</button><button type="button" onclick={close}>{t.policies.cancel}</button></div>
  </form>
</Dialog>
