<!-- Signing in: with a password, with the node's token, or at an identity provider. -->
<script lang="ts">
  import { Problem, explain } from '../lib/api';
  import { route } from '../lib/route.svelte';
  import { login } from '../lib/session.svelte';
  import { t } from '../lib/texts';

  /** `reason` says why the user must sign in. */
  let { reason }: { reason: string | null } = $props();
  let name = $state('');
  let password = $state('');
  let token = $state('');
  let problem = $state<string | null>(null);
  let isBusy = $state(false);

  async function begin(shown: Parameters<typeof login.begin>[0]) {
    isBusy = true;
    problem = null;
    try {
      await login.begin(shown);
    } catch (error) {
      const status = error instanceof Problem ? error.status : 0;
      const wrong = 'token' in shown ? t.login.wrongToken : t.login.wrong;
      problem = status === 401 ? wrong : status === 429 ? t.password.wait : explain(error);
    } finally {
      isBusy = false;
    }
  }
</script>

<h1 tabindex="-1" {@attach (heading) => void (reason && heading.focus())}>{t.login.title}</h1>
{#if login.now?.office_name}<p>{t.login.office(login.now.office_name)}</p>{/if}
{#if problem ?? reason}<p class="problem" role="alert">{problem ?? reason}</p>{/if}
{#if login.now?.sign_on}
  <p><a class="button primary" href="/sign-on" onclick={() => route.leave()}>{t.login.signOn}</a></p>
  <details class="sign-in">
    <summary>{t.login.havePassword}</summary>
    {@render byPassword()}
  </details>
{:else}
  {@render byPassword()}
  <p class="quiet">{t.login.whoGives}</p>
{/if}
<details class="sign-in">
  <summary>{t.login.runNode}</summary>
  <p>{t.login.byLink} <code>fasti login</code></p>
  <p>{t.login.byToken} <code>node.json</code></p>
  <form
    class="sign-in"
    onsubmit={(event) => {
      event.preventDefault();
      void begin({ token });
    }}
  >
    <label for="token">{t.login.token}</label>
    <input id="token" type="password" bind:value={token} autocomplete="off" required />
    <button disabled={isBusy}>{t.login.asOperator}</button>
  </form>
</details>
<p class="quiet"><a href="/assets/licenses.txt">{t.login.licences}</a></p>

{#snippet byPassword()}
  <form
    class="sign-in"
    onsubmit={(event) => {
      event.preventDefault();
      void begin({ name, password });
    }}
  >
    <label for="name">{t.login.name}</label>
    <input id="name" type="text" bind:value={name} autocomplete="username" autocapitalize="none" spellcheck="false" required />
    <label for="password">{t.login.password}</label>
    <input id="password" type="password" bind:value={password} autocomplete="current-password" required />
    <button class="primary" disabled={isBusy}>{t.login.logIn}</button>
  </form>
{/snippet}
