<!-- Adds or edits one mail server, and tests it. -->
<script lang="ts">
  import { ask, explain, get, post, segment } from '../lib/api';
  import { notices } from '../lib/notices.svelte';
  import State from '../lib/State.svelte';
  import { t } from './texts';
  import type { Subscription } from '../lib/types';
  import { fieldsAfter } from './integration';
  import { confirmRemoval } from './removal';
  import { SeenFields } from './seen';

  interface Options {
    from?: string;
    notices?: string | null;
    duties?: boolean;
    daily?: boolean;
  }

  let { server, saved }: { server: Subscription | undefined; saved: () => Promise<void> } = $props();
  const id = $props.id();

  const account = $state({ scheme: 'smtp', host: '', user: '', password: '' });
  /** The node never returns credentials, so the account is replaced as a whole or not at all. */
  let replacesAccount = $state(false);
  let edited = $state<Options>({});
  const shown = $derived<Options>({ ...((server?.options as Options | undefined) ?? { duties: true }), ...edited });
  let problem = $state<string | null>(null);
  let isSaving = false;

  const pathOf = ({ id }: Subscription) => `/v1/subscriptions/${segment(id)}`;

  /** The server as it was at the user's first unsaved input. */
  let fields: SeenFields<Subscription> | undefined;
  function noteSeen() {
    if (server) fields ??= new SeenFields(server, () => get<Subscription>(pathOf(server)));
  }

  async function write(): Promise<Subscription> {
    const credentials = account.user.trim() && `${segment(account.user.trim())}${account.password && `:${segment(account.password)}`}@`;
    const callback_url = `${account.scheme}://${credentials}${account.host.trim()}`;
    if (!server) return post('/v1/subscriptions', { name: t.menu.mail, callback_url, options: shown });
    if (!replacesAccount && Object.keys(edited).length === 0) return server;

    noteSeen();
    const changes = { set_options: edited, ...(replacesAccount && { callback_url }) };
    await fields!.save(fieldsAfter(server, changes), (seen) => ask('PATCH', pathOf(server), { ...changes, seen }));
    return server;
  }

  async function save(event: SubmitEvent) {
    event.preventDefault();
    if (isSaving) return;
    [isSaving, problem] = [true, null];
    try {
      const path = pathOf(await write());
      await saved();
      edited = {};
      fields = undefined;
      const result = await post<{ problem?: string }>(`${path}/test`);
      if (result.problem) throw new Error(t.mail.failed(result.problem));
      [replacesAccount, account.password] = [false, ''];
      notices.tell(t.mail.works);
    } catch (error) {
      problem = explain(error);
    }
    isSaving = false;
  }
</script>

<form class="card" aria-label={server?.name ?? t.menu.mail} oninput={noteSeen} onsubmit={save}>
  {#if server}
    <header class="bar"><h2>{server.name}</h2>{#if server.state !== 'active'}<State state={server.state} />{/if}</header>
    <p class="quiet url">{server.url}</p>
    <button type="button" class="small" aria-expanded={replacesAccount} onclick={() => (replacesAccount = !replacesAccount)}>{t.mail.change}</button>
  {/if}
  <div class="setup">
    {#if !server || replacesAccount}
      <label for="{id}-host">{t.mail.host}</label>
      <input id="{id}-host" bind:value={account.host} required pattern="\s*[^\s\/@]+\s*" placeholder="smtp.example.org:587" autocomplete="off" autocapitalize="none" />
      <label for="{id}-scheme">{t.mail.encryption}</label>
      <select id="{id}-scheme" bind:value={account.scheme}><option value="smtp">STARTTLS (587)</option><option value="smtps">TLS (465)</option></select>
      <label for="{id}-user">{t.login.name}</label>
      <input id="{id}-user" bind:value={account.user} required={account.password !== ''} autocomplete="off" autocapitalize="none" />
      <label for="{id}-password">{t.login.password}</label>
      <input id="{id}-password" type="password" bind:value={account.password} autocomplete="new-password" />
    {/if}
    <label for="{id}-from">{t.mail.from}</label>
    <input id="{id}-from" bind:value={() => shown.from ?? '', (from) => (edited.from = from)} required placeholder="calendar@example.org" autocomplete="off" />
    <label><input type="checkbox" bind:checked={() => shown.duties ?? false, (isOn) => (edited.duties = isOn)} /> {t.mail.duties}</label>
    <label><input type="checkbox" bind:checked={() => shown.daily ?? false, (isOn) => (edited.daily = isOn)} /> {t.mail.daily}</label>
    <label for="{id}-notices">{t.mail.notices}</label>
    <input id="{id}-notices" bind:value={() => shown.notices ?? '', (list) => (edited.notices = list.trim() === '' ? null : list)} autocomplete="off" />
  </div>
  {#if problem}<p class="problem url" role="alert">{problem}</p>{/if}
  <div class="buttons">
    <button class="primary">{t.mail.save}</button>
    {#if server}<button type="button" class="danger" onclick={() => confirmRemoval(server.name, pathOf(server))}>{t.systems.remove}</button>{/if}
  </div>
</form>
