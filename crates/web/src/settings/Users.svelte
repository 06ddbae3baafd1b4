<!-- This office's users: add them, edit them, reset their passwords and remove them. -->
<script lang="ts">
  import type { AddedUser, User, UserList } from '../lib/answers';
  import { post, segment } from '../lib/api';
  import { confirm } from '../lib/confirm.svelte';
  import { notices } from '../lib/notices.svelte';
  import { reading } from '../lib/read.svelte';
  import { login } from '../lib/session.svelte';
  import { t } from '../lib/texts';
  import AddUser from './AddUser.svelte';
  import Credentials from './Credentials.svelte';
  import EditUser from './EditUser.svelte';
  import { confirmRemoval } from './removal';

  const ROWS_MAX = 100;
  const users = reading(() => '/v1/users', (list: UserList) => list.users, () => false);
  let words = $state('');
  const found = $derived((users.value ?? []).filter(({ name }) => name.toLowerCase().includes(words.trim().toLowerCase())));

  const pathOf = (name: string) => `/v1/users/${segment(name)}`;

  let editing = $state.raw<User | null>(null);
  let reset = $state<AddedUser | null>(null);
  async function resetPassword(name: string) {
    if (!(await confirm({ title: t.users.reset, text: t.users.confirmReset(name), action: t.users.reset, isDanger: true }))) return;
    await post<AddedUser>(`${pathOf(name)}/password`).then((user) => (reset = user), notices.fail);
  }
</script>

<h1>{t.menu.users}</h1>
<section class="card" aria-label={t.start.person}><AddUser /></section>
{#if users.problem}<p class="problem" role="alert">{users.problem}</p>{/if}
{#if users.value?.length === 0}
  <p class="empty">{t.users.none}</p>
{:else if users.value}
  {#if !users.value.some((user) => user.responsible && !user.disabled)}<p class="note">{t.users.noneResponsible}</p>{/if}
  <input type="search" aria-label={t.users.find} placeholder={t.users.find} bind:value={words} />
  <ul class="users" aria-label={t.menu.users}>
    {#each found.slice(0, ROWS_MAX) as user (user.name)}
      <!-- Administrators must not lock themselves out. -->
      {const isSelf = $derived(user.name === login.now?.name)}
      {const facts = $derived([t.start.roles[user.role], isSelf && t.users.you, user.signed_on !== null && 'SSO', user.disabled && t.users.disabled, user.responsible && t.users.responsible, user.addresses[0]])}
      <li>
        <strong>{user.name} <span class="quiet">{facts.filter(Boolean).join(' · ')}</span></strong>
        <button type="button" class="small" aria-label="{t.event.edit}: {user.name}" onclick={() => (editing = user)}>{t.event.edit}</button>
        <button type="button" class="small" disabled={isSelf || user.signed_on !== null} aria-label="{t.users.reset}: {user.name}" onclick={() => resetPassword(user.name)}>{t.users.reset}</button>
        <button type="button" class="small danger" disabled={isSelf} aria-label="{t.systems.remove}: {user.name}" onclick={() => confirmRemoval(user.name, pathOf(user.name))}>{t.systems.remove}</button>
        {#if reset?.name === user.name}<Credentials user={reset} />{/if}
      </li>
    {/each}
  </ul>
  {#if found.length > ROWS_MAX}<p class="quiet">{t.users.more(found.length - ROWS_MAX)}</p>{:else if found.length === 0}<p class="empty">{t.search.none}</p>{/if}
{/if}
{#if editing}<EditUser user={editing} isSelf={editing.name === login.now?.name} close={() => (editing = null)} />{/if}
