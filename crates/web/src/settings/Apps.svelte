<!-- Calendar apps: where they find the calendar, and the passwords of one's own. -->
<script lang="ts">
  import { ask, explain, get, post, segment } from '../lib/api';
  import { hasAddOns } from '../lib/build';
  import { notices, undoably } from '../lib/notices.svelte';
  import { href } from '../lib/route.svelte';
  import { scrolls } from '../lib/scrolls';
  import { login } from '../lib/session.svelte';
  import { t } from './texts';
  import ToCopy from '../lib/ToCopy.svelte';
  import DeviceSetup from './DeviceSetup.svelte';
  import FeedLink from './FeedLink.svelte';
  import { confirmRemoval } from './removal';

  type Password = { id: string; label: string; added: number };

  const signedOn = $derived(login.now?.by === 'sign-on' || login.now?.by === 'proxy');
  type Me = { sync_only_mine: boolean; has_chosen_password: boolean };
  let me = $state<Me | null>(null);
  const hasAppPasswords = $derived(signedOn || me?.has_chosen_password === true);
  let passwords = $state<Password[]>([]);
  let label = $state('');
  let made = $state<{ name: string; password: string; label: string } | null>(null);
  let problem = $state<string | null>(null);

  const look = async () => {
    const all = (await get<{ passwords: Password[] }>('/v1/passwords')).passwords;
    passwords = all.map((password) => ({ ...password, label: password.label || t.password.initial }));
  };
  type Calendar = { id: string; title: string; hidden: boolean };
  let hidden = $state<Calendar[]>([]);
  const lookHidden = async () => {
    hidden = (await get<{ calendars: Calendar[] }>('/v1/calendars')).calendars.filter((it) => it.hidden);
  };
  $effect(() => {
    lookHidden().catch(notices.fail);
  });
  function show({ id, title }: Calendar) {
    const hide = (hidden: boolean) => () => ask('PUT', `/v1/calendars/${segment(id)}/hidden`, { hidden }).then(lookHidden);
    void undoably(hide(false), t.apps.shown(title), hide(true));
  }
  $effect(() => {
    if (hasAppPasswords) look().catch((error: unknown) => (problem = explain(error)));
  });

  $effect(() => {
    if (signedOn || login.now?.by === 'password') get<Me>('/v1/me').then((found) => (me = found), notices.fail);
  });
  function syncOnlyMine(box: HTMLInputElement) {
    const isOn = box.checked;
    ask('PATCH', '/v1/me', { sync_only_mine: isOn }).catch((error: unknown) => {
      box.checked = !isOn;
      notices.fail(error);
    });
  }

  let isAdding = false;
  async function add(event: SubmitEvent) {
    event.preventDefault();
    if (isAdding) return;
    isAdding = true;
    problem = null;
    try {
      made = { label, ...(await post<{ name: string; password: string }>('/v1/passwords', { label })) };
      label = '';
      await look();
    } catch (error) {
      problem = explain(error);
    }
    isAdding = false;
  }

  async function remove({ id, label }: Password) {
    const isGone = await confirmRemoval(label, `/v1/passwords/${segment(id)}`, { done: t.apps.takenBack(label) });
    if (isGone) await look();
    if (isGone && made?.label === label) made = null;
  }
</script>

<h1>{t.menu.apps}</h1>
{#if hasAddOns}
  <p>{t.apps.intro}</p>
  <DeviceSetup>
    {#if hasAppPasswords}<p>{t.password.useAppPassword}</p>
    {:else if me}<p>{t.apps.sameAsHere} {t.password.chooseFirst} <a href={href('password')}>{t.menu.password}</a></p>
    {:else if !login.isUser}<p>{t.apps.operators} <a href={href('users')}>{t.menu.users}</a></p>{/if}
  </DeviceSetup>
{/if}
{#if hasAppPasswords}
  <section class="card" aria-labelledby="new-title">
    <h2 id="new-title">{t.apps.new}</h2>
    <form class="inline" onsubmit={add}>
      <label for="label">{t.apps.what}</label>
      <input id="label" bind:value={label} required maxlength="60" autocomplete="off" placeholder={t.apps.example} />
      <button class="primary">{t.apps.make}</button>
    </form>
    {#if problem}<p class="problem" role="alert">{problem}</p>{/if}
    {#if made}
      <div role="status">
        <p>{t.apps.put(made.label)}</p>
        <ToCopy name={t.login.name} text={made.name} />
        <ToCopy name={t.apps.password} text={made.password} />
      </div>
    {/if}
  </section>
  {#if passwords.length > 0}
    <div class="scroll" {@attach scrolls}>
      <table>
        <caption>{t.apps.yours}</caption>
        <thead><tr><th scope="col">{t.apps.app}</th><th scope="col">{t.apps.sinceWhen}</th><th scope="col">{t.apps.actions}</th></tr></thead>
        <tbody>
          {#each passwords as password (password.id)}
            <tr>
              <th scope="row">{password.label}</th>
              <td>{new Date(password.added).toLocaleDateString()}</td>
              <td><button type="button" class="small danger" onclick={() => remove(password)}>{t.apps.takeBack}</button></td>
            </tr>
          {/each}
        </tbody>
      </table>
    </div>
  {/if}
  {#if signedOn}<p class="quiet">{t.apps.lapse}</p>{/if}
{/if}
{#if me && hasAddOns}
  <p><label><input type="checkbox" checked={me.sync_only_mine} onchange={({ currentTarget }) => syncOnlyMine(currentTarget)} /> {t.apps.onlyMine}</label></p>
{/if}
{#if login.isUser || login.isOperator}<FeedLink />{/if}
{#if hidden.length > 0}
  <section class="card" aria-labelledby="hidden-title">
    <h2 id="hidden-title">{t.apps.hidden}</h2>
    <p>{t.apps.hiddenWhy}</p>
    <ul>
      {#each hidden as calendar (calendar.id)}
        <li>{calendar.title} <button type="button" onclick={() => show(calendar)}>{t.apps.show}</button></li>
      {/each}
    </ul>
  </section>
{/if}
