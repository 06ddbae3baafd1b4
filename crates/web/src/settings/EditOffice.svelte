<!-- Renames an office, or changes its roles. -->
<script lang="ts">
  import { untrack } from 'svelte';
  import { ask, explain, get, segment } from '../lib/api';
  import Dialog from '../lib/Dialog.svelte';
  import { notices } from '../lib/notices.svelte';
  import { difference } from '../lib/patch';
  import { readable } from '../lib/surprises';
  import { t } from '../lib/texts';
  import type { Member, Status } from '../lib/types';
  import OfficeRoles, { type OfficeRole } from './OfficeRoles.svelte';
  import { SeenFields } from './seen';

  let { member, close }: { member: Member; close: () => void } = $props();
  const id = $props.id();

  const formOf = ({ name, roles }: Member): { name: string; role: OfficeRole; approver: boolean } => ({
    name,
    role: roles.includes('admin') ? 'admin' : roles.every((role) => role === 'auditor') ? 'auditor' : 'office',
    approver: roles.includes('approver'),
  });

  async function read() {
    const current = (await get<Status>('/v1/status')).members.find(({ office }) => office === member.office);
    return current && formOf(current);
  }

  const fields = new SeenFields(untrack(() => formOf(member)), read, (value) => t.network.roles[value as OfficeRole]);
  const form = $state({ ...fields.values });
  let problem = $state<string | null>(null);

  async function save(event: SubmitEvent) {
    event.preventDefault();
    const patch = difference(fields.values, { ...form, name: form.name.trim(), approver: form.approver && form.role !== 'auditor' });
    if (Object.keys(patch).length === 0) return close();
    // An auditor loses the approver role, also one that a colleague has just granted.
    if (patch.role === 'auditor') patch.approver = false;
    try {
      const { body } = await fields.save(patch, (seen) => ask<{ name: string; warnings?: string[] }>('PATCH', `/v1/members/${segment(member.office)}`, { ...patch, seen }));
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
