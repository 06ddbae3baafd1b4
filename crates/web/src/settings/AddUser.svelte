<!-- Adds a user with a generated password. -->
<script module lang="ts">
  export const ROLES = ['staff', 'reader', 'editor', 'approver', 'operator'] as const;
</script>

<script lang="ts">
  import type { AddedUser } from '../lib/answers';
  import { post } from '../lib/api';
  import { notices } from '../lib/notices.svelte';
  import { remindOfAll } from '../lib/surprises';
  import { withAddresses } from './addresses';
  import { explainWith } from './advice';
  import Credentials from './Credentials.svelte';
  import RoleWarning from './RoleWarning.svelte';
  import { Submission } from './submission.svelte';
  import { t } from './texts';

  const id = $props.id();
  let name = $state('');
  let email = $state('');
  let role = $state<(typeof ROLES)[number]>('staff');
  let added = $state<AddedUser | null>(null);
  const submission = new Submission();

  async function add() {
    const user = { name: name.trim(), role, ...(email && { addresses: [email] }) };
    added = await withAddresses((choice) => post<AddedUser>('/v1/users', { ...user, ...choice }));
    name = email = '';
    notices.tell(t.systems.added(added.name));
    // `RoleWarning` has said what an approver cannot do here.
    remindOfAll(added, ['access']);
  }
</script>

<p>{t.start.personWhy}</p>
<form class="inline" onsubmit={submission.of(add, explainWith({ exists: t.remedies.userExists(t.users.reset), full: t.remedies.userLimit(t.systems.remove) }))}>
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
{#if submission.problem}<p class="problem" role="alert">{submission.problem}</p>{/if}
<Credentials user={added} />
