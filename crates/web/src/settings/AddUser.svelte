<!-- Adds a user with a generated password. -->
<script module lang="ts">
  export const ROLES = ['staff', 'reader', 'editor', 'approver', 'operator'] as const;
</script>

<script lang="ts">
  import type { AddedUser } from '../lib/answers';
  import { ask, explain, post, segment } from '../lib/api';
  import { notices } from '../lib/notices.svelte';
  import { t } from '../lib/texts';
  import Credentials from './Credentials.svelte';
  import RoleWarning from './RoleWarning.svelte';

  const id = $props.id();
  let name = $state('');
  let email = $state('');
  let role = $state<(typeof ROLES)[number]>('staff');
  let added = $state<AddedUser | null>(null);
  let problem = $state<string | null>(null);

  async function add(event: SubmitEvent) {
    event.preventDefault();
    problem = null;
    try {
      const user = await post<AddedUser>('/v1/users', { name: name.trim(), role, ...(email && { addresses: [email] }) });
      [added, name, email] = [user, '', ''];
      notices.tell(t.systems.added(user.name), async () => (await ask('DELETE', `/v1/users/${segment(user.name)}`), (added = null), true));
    } catch (error) {
      problem = explain(error);
    }
  }
</script>

<p>{t.start.personWhy}</p>
<form class="inline" onsubmit={add}>
  <label for="{id}-name">{t.login.name}</label>
  <input id="{id}-name" bind:value={name} required autocomplete="off" />
  <label for="{id}-email">{t.menu.mail}</label>
  <input id="{id}-email" type="email" bind:value={email} placeholder={t.meeting.optional} autocomplete="off" />
  <label for="{id}-role">{t.start.may}</label>
  <select id="{id}-role" aria-describedby="{id}-hint" bind:value={role}>{#each ROLES as choice (choice)}<option value={choice}>{t.start.roles[choice]}</option>{/each}</select>
  <button class="primary">{t.users.add}</button>
</form>
<p class="quiet" id="{id}-hint">{t.users.roles[role]}</p>
<RoleWarning {role} />
{#if problem}<p class="problem" role="alert">{problem}</p>{/if}
<Credentials user={added} />
