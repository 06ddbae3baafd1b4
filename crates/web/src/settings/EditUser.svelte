<!-- Edits a user's role, email addresses and responsibility for sign-offs. -->
<script lang="ts">
  import { untrack } from 'svelte';
  import type { EditedUser, User, UserList } from '../lib/answers';
  import { ask, get, segment } from '../lib/api';
  import Dialog from '../lib/Dialog.svelte';
  import { notices } from '../lib/notices.svelte';
  import { isSame } from '../lib/patch';
  import { withAddresses } from './addresses';
  import { ROLES } from './AddUser.svelte';
  import RoleWarning from './RoleWarning.svelte';
  import { SeenFields } from './seen';
  import { Submission } from './submission.svelte';
  import { t } from './texts';

  let props: { user: User; isSelf: boolean; saved: (user: User, result: EditedUser) => void; close: () => void } = $props();
  const { user, isSelf, saved, close } = untrack(() => ({ ...props }));
  const id = $props.id();
  const form = $state({ role: user.role, addresses: user.addresses.join(', '), responsible: user.responsible, disabled: user.disabled });
  const maySignOff = $derived(form.role !== 'reader' && form.role !== 'staff');
  const submission = new Submission();
  const read = async () => (await get<UserList>('/v1/users')).users.find((other) => other.id === user.id);
  const fields = new SeenFields(user, read, (value) => t.start.roles[value as User['role']]);

  async function save() {
    const wanted = { ...form, addresses: form.addresses.split(/[\s,;]+/).filter(Boolean), responsible: form.responsible && maySignOff };
    const changes = Object.fromEntries(Object.entries(wanted).filter(([field, value]) => !isSame(value, fields.values[field as keyof User])));
    if (Object.keys(changes).length === 0) return close();

    const { body } = await fields.save(changes, (seen) => withAddresses((choice) => ask<EditedUser>('PATCH', `/v1/users/${segment(user.id)}`, { ...changes, ...choice, seen })));
    notices.tell(t.event.saved(user.name));
    close();
    saved(user, body);
  }
</script>

<Dialog title={user.name} {close}>
  <form class="setup" onsubmit={submission.of(save)}>
    <label for="{id}-role">{t.start.may}</label>
    <select id="{id}-role" aria-describedby="{id}-rights" bind:value={form.role} disabled={isSelf}>{#each ROLES as role (role)}<option value={role}>{t.start.roles[role]}</option>{/each}</select>
    <p class="quiet" id="{id}-rights">{t.users.roles[form.role]}</p>
    <RoleWarning role={form.role} />
    <label for="{id}-addresses">{t.users.addresses}</label>
    <input id="{id}-addresses" inputmode="email" aria-describedby="{id}-first" bind:value={form.addresses} autocomplete="off" autocapitalize="none" />
    <p class="quiet" id="{id}-first">{t.users.addressesHint}</p>
    {#if maySignOff}<label><input type="checkbox" bind:checked={form.responsible} /> {t.users.responsible}</label>{/if}
    {#if !isSelf}<label><input type="checkbox" bind:checked={form.disabled} /> {t.users.disabled}</label>{/if}
    {#if submission.problem}<p class="problem" role="alert">{submission.problem}</p>{/if}
    <div class="buttons">
      <button class="primary">{t.event.add}</button>
      <button type="button" onclick={close}>{t.event.leave}</button>
    </div>
  </form>
</Dialog>
