<!-- This office's users: add them, edit them, reset their passwords and remove them. -->
<script lang="ts">
  import type { AddedUser, User, UserList } from '../lib/answers';
  import { post, segment, type Warned } from '../lib/api';
  import { confirm } from '../lib/confirm.svelte';
  import { notices } from '../lib/notices.svelte';
  import { reading } from '../lib/read.svelte';
  import { login } from '../lib/session.svelte';
  import { remindOfAll } from '../lib/surprises';
  import AddUser from './AddUser.svelte';
  import Credentials from './Credentials.svelte';
  import EditUser from './EditUser.svelte';
  import HandOver from './HandOver.svelte';
  import { confirmRemoval } from './removal';
  import { t } from './texts';

  const ROWS_MAX = 100;
  const users = reading(() => '/v1/users', (list: UserList) => list.users, () => false);
  const removed = reading(() => '/v1/users?removed=true', (list: UserList) => list.users, () => false);
  let words = $state('');
  const matches = ({ name }: User) => name.toLowerCase().includes(words.trim().toLowerCase());
  const found = $derived((users.value ?? []).filter(matches));
  const former = $derived((removed.value ?? []).filter(matches));

  const pathOf = (name: string) => `/v1/users/${segment(name)}`;

  let editing = $state.raw<User | null>(null);
  let reset = $state<AddedUser | null>(null);
  async function resetPassword(name: string) {
    if (!(await confirm({ title: t.users.reset, text: t.users.confirmReset(name), action: t.users.reset, isDanger: true }))) return;
    await post<AddedUser>(`${pathOf(name)}/password`).then((user) => (reset = user), notices.fail);
  }

  let handingOver = $state.raw<User | null>(null);
  /** Offers the steps that the node names after a change to a user. */
  function followUp(user: User, result: Warned) {
    const codes = result.warning_codes ?? [];
    if (codes.includes('events_left')) handingOver = user;
    if (codes.includes('no_password')) notices.show({ text: t.remedies.noPassword(user.name, t.users.reset), isReminder: true });
    remindOfAll(result, ['events_left', 'no_password']);
  }

  const remove = (user: User) => confirmRemoval(user.name, pathOf(user.id), { removed: (result) => followUp(user, result) });
</script>

{#snippet handOver(user: User)}
  <button type="button" class="small" aria-label="{t.handOver.action}: {user.name}" onclick={() => (handingOver = user)}>{t.handOver.action}</button>
{/snippet}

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
        {@render handOver(user)}
        <button type="button" class="small danger" disabled={isSelf} aria-label="{t.systems.remove}: {user.name}" onclick={() => remove(user)}>{t.systems.remove}</button>
        {#if reset?.name === user.name}<Credentials user={reset} />{/if}
      </li>
    {/each}
  </ul>
  {#if found.length > ROWS_MAX}<p class="quiet">{t.users.more(found.length - ROWS_MAX)}</p>{:else if found.length === 0}<p class="empty">{t.search.none}</p>{/if}
{/if}
{#if former.length > 0}
  <details>
    <summary>{t.handOver.removed}</summary>
    <ul class="users" aria-label={t.handOver.removed}>
      {#each former.slice(0, ROWS_MAX) as user (user.id)}<li><strong>{user.author}</strong> {@render handOver(user)}</li>{/each}
    </ul>
  </details>
{/if}
{#if editing}<EditUser user={editing} isSelf={editing.name === login.now?.name} saved={followUp} close={() => (editing = null)} />{/if}
{#if handingOver}<HandOver user={handingOver} users={users.value ?? []} close={() => (handingOver = null)} />{/if}
