<!-- The first minutes: an office, a person and their calendar app, a system. Each step stands for itself and can be left out. -->
<script lang="ts">
  import type { PolicySettings } from '../lib/answers';
  import { directory } from '../lib/directory.svelte';
  import { reading } from '../lib/read.svelte';
  import { href } from '../lib/route.svelte';
  import { login } from '../lib/session.svelte';
  import { t } from '../lib/texts';
  import type { Status, Subscription } from '../lib/types';
  import AddIntegration from './AddIntegration.svelte';
  import AddUser from './AddUser.svelte';
  import Invite from './Invite.svelte';

  const status = reading(() => '/v1/status', (it: Status) => it, () => true, 2000);
  const users = reading(() => '/v1/users', (it: { users: { name: string }[] }) => it.users);
  const systems = reading(() => '/v1/subscriptions', (it: { subscriptions: Subscription[] }) => it.subscriptions);
  const rules = reading(() => '/v1/policy-settings', (settings: PolicySettings) => settings);
  const others = $derived((status.value?.members ?? []).filter((it) => !it.self));

  const admins = $derived(others.filter((it) => it.roles.includes('admin')).map((it) => it.name).join(', '));
  const finish = () => localStorage.setItem('fasti-started', 'yes');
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
    {#if directory.isAdmin}<Invite />{:else if admins !== ''}<p>{t.start.letIn(admins)}</p>{/if}
  </li>
  <li class="card">
    {@render head(t.start.person, users.value?.length)}
    <AddUser />
  </li>
  <li class="card">
    {@render head(t.systems.add, systems.value?.length)}
    <AddIntegration />
  </li>
  {#if rules.value}
    <li class="card">
      <h2>{t.start.rules}</h2>
      <p>{t.start.zone(rules.value.time_zone.replaceAll('_', ' '))} {rules.value.require_approval ? t.start.approvalRequired : t.start.approvalOptional}</p>
      <a class="button" href={href('rules')}>{t.start.editRules}</a>
    </li>
  {/if}
  {#if login.mayEdit}
    <li class="card">
      <h2>{t.authoring.first}</h2>
      <p>{t.authoring.firstWhy}</p>
      <a class="button primary" href={href('list', 'new')} onclick={finish}>{t.policies.publish}</a>
    </li>
  {/if}
</ol>
<p>
  <a class="button" href={href('calendar')} onclick={finish}>{t.start.go}</a>
</p>
