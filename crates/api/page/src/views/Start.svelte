<!-- The first minutes: an office, a person and their calendar app, a system. Each step stands for itself and can be left out. -->
<script lang="ts">
  import { ask, explain, post, segment } from '../lib/api';
  import { notices } from '../lib/notices.svelte';
  import { reading } from '../lib/read.svelte';
  import { href } from '../lib/route.svelte';
  import { t } from '../lib/texts';
  import ToCopy from '../lib/ToCopy.svelte';
  import type { Status, Subscription } from '../lib/types';
  import Address from './Address.svelte';
  import Invite from './Invite.svelte';
  import Subscribe from './Subscribe.svelte';

  const status = reading(() => '/v1/status', (it: Status) => it, () => true, 2000);
  const users = reading(() => '/v1/users', (it: { users: { name: string }[] }) => it.users);
  const systems = reading(() => '/v1/subscriptions', (it: { subscriptions: Subscription[] }) => it.subscriptions);
  const others = $derived((status.value?.members ?? []).filter((it) => !it.self));

  const admins = $derived(others.filter((it) => it.roles.includes('admin')).map((it) => it.name).join(', '));
  const isAdmin = $derived(status.value?.members.find((it) => it.self)?.roles.includes('admin') ?? false);

  const ROLES = ['reader', 'editor', 'approver', 'operator'] as const;
  let role = $state<(typeof ROLES)[number]>('editor');
  let person = $state('');
  let given = $state<{ name: string; password: string } | null>(null);
  let problem = $state<string | null>(null);

  async function addPerson(event: SubmitEvent) {
    event.preventDefault();
    problem = null;
    try {
      given = await post('/v1/users', { name: person, role });
      person = '';
      const { name } = given!;
      notices.tell(t.systems.added(name), async () => (await ask('DELETE', `/v1/users/${segment(name)}`), (given = null), true));
    } catch (error) {
      problem = explain(error);
    }
  }
</script>

{#snippet head(title: string, there: number | undefined)}
  <h2>{title} {#if there}<span class="badge good">{t.start.there(there)}</span>{/if}</h2>
{/snippet}

<h1>{t.start.welcome(status.value?.name ?? 'Fasti')}</h1>
<p>{t.start.what}</p>
<p>{t.start.steps}</p>
<ol class="steps">
  <li class="card">
    {@render head(t.network.invite, others.length)}
    {#if isAdmin}<Invite />{:else if admins !== ''}<p>{t.start.letIn(admins)}</p>{/if}
  </li>
  <li class="card">
    {@render head(t.start.person, users.value?.length)}
    <p>{t.start.personWhy}</p>
    <form class="inline" onsubmit={addPerson}>
      <label for="person">{t.apps.name}</label>
      <input id="person" bind:value={person} required autocomplete="off" />
      <label for="role">{t.start.may}</label>
      <select id="role" bind:value={role}>{#each ROLES as it (it)}<option value={it}>{t.start.roles[it]}</option>{/each}</select>
      <button class="primary">{t.apps.make}</button>
    </form>
    {#if problem}<p class="problem" role="alert">{problem}</p>{/if}
    {#if given}
      <div role="status">
        <p>{t.start.give(given.name)}</p>
        <ToCopy name={t.apps.name} text={given.name} />
        <ToCopy name={t.apps.password} text={given.password} />
        <ToCopy name={t.start.page} text={location.origin} />
        <Address />
      </div>
    {/if}
  </li>
  <li class="card">
    {@render head(t.systems.add, systems.value?.length)}
    <Subscribe />
  </li>
</ol>
<p>
  <a class="button primary" href={href('calendar')} onclick={() => localStorage.setItem('fasti-started', 'yes')}>{t.start.go}</a>
</p>
