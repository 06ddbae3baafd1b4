<!-- The entry point of the settings views, which are loaded on demand. -->
<script lang="ts">
  import { hasAddOns } from '../lib/build';
  import { href, route } from '../lib/route.svelte';
  import { login } from '../lib/session.svelte';
  import { t } from '../lib/texts';
  import Apps from './Apps.svelte';
  import Health from './Health.svelte';
  import Holds from './Holds.svelte';
  import Import from './Import.svelte';
  import Mail from './Mail.svelte';
  import Offices from './Offices.svelte';
  import Password from './Password.svelte';
  import Rules from './Rules.svelte';
  import Start from './Start.svelte';
  import Systems from './Systems.svelte';
  import Tokens from './Tokens.svelte';
  import Users from './Users.svelte';

  const all = $derived([
    { view: 'users', Section: Users, isAllowed: login.isOperator },
    { view: 'apps', Section: Apps, isAllowed: true },
    { view: 'password', Section: Password, isAllowed: login.now?.by === 'password' },
    { view: 'import', Section: Import, isAllowed: login.mayEdit },
    { view: 'offices', Section: Offices, isAllowed: true },
    { view: 'systems', Section: Systems, isAllowed: true },
    { view: 'mail', Section: Mail, isAllowed: login.isOperator },
    { view: 'tokens', Section: Tokens, isAllowed: login.isOperator },
    { view: 'rules', Section: Rules, isAllowed: login.isOperator },
    { view: 'holds', Section: Holds, isAllowed: login.isOperator },
    { view: 'health', Section: Health, isAllowed: login.isOperator },
    { view: 'start', Section: Start, isAllowed: login.isOperator },
  ] as const);
  const ADD_ONS = ['import', 'mail'];
  const sections = $derived(all.filter(({ view }) => hasAddOns || !ADD_ONS.includes(view)));
  const allowed = $derived(sections.filter(({ isAllowed }) => isAllowed));
  const current = $derived((route.view === 'password' ? allowed : sections).find(({ view }) => view === route.view) ?? allowed[0]!);
  /** `current` is a new object whenever the session is read again, which must not scroll the tabs. */
  const currentHref = $derived(href(current.view));
</script>

<div class="settings">
  <nav class="tabs screen" aria-label={t.menu.settings} {@attach (nav) => nav.querySelector(`[href="${currentHref}"]`)?.scrollIntoView({ block: 'nearest', inline: 'center' })}>
    {#each allowed as { view } (view)}<a href={href(view)} aria-current={view === current.view ? 'page' : undefined}>{t.menu[view]}</a>{/each}
  </nav>
  <div>
    {#if current.isAllowed}
      <current.Section />
    {:else}
      <h1>{t.menu[current.view]}</h1>
      <p class="note">{t.problems[current.view === 'import' ? 'editor-only' : 'operator-only']}</p>
    {/if}
  </div>
</div>
