<!-- The page's frame: who is logged in, where one can go, and what has just happened. -->
<script lang="ts">
  import { flushSync, tick, untrack } from 'svelte';
  import { drafts } from './calendar/drafts.svelte';
  import { edits } from './calendar/edits.svelte';
  import Unsent from './calendar/Unsent.svelte';
  import { explain } from './lib/api';
  import Boundary from './lib/Boundary.svelte';
  import { confirmation } from './lib/confirm.svelte';
  import ConfirmDialog from './lib/ConfirmDialog.svelte';
  import Dialog from './lib/Dialog.svelte';
  import { directory } from './lib/directory.svelte';
  import Icon from './lib/Icon.svelte';
  import { isShortcut, isUndo } from './lib/keys';
  import Lazy from './lib/Lazy.svelte';
  import { live } from './lib/live.svelte';
  import { notices } from './lib/notices.svelte';
  import NoticeList from './lib/NoticeList.svelte';
  import { href, route } from './lib/route.svelte';
  import Search from './lib/Search.svelte';
  import { login } from './lib/session.svelte';
  import { hidesUndo, shortcuts } from './lib/settings';
  import SyncState from './lib/SyncState.svelte';
  import { LANGUAGES, speak, t } from './lib/texts';
  import { THEMES, setTheme, theme } from './lib/theme.svelte';
  import { atHour, atMoment, localAt, localNow } from './lib/time';
  import Today from './today/Today.svelte';
  import { Waiting } from './today/waiting.svelte';
  import Login from './views/Login.svelte';

  const MAIN = ['today', 'calendar', 'policies', 'rooms', 'network'] as const;
  const ICONS = { today: 'inbox', calendar: 'calendar', policies: 'policy', rooms: 'door', network: 'network' } as const;
  const POLICY_VIEWS = ['policies', 'list', 'compliance', 'timeline', 'report'];
  const SETTINGS_VIEWS = ['settings', 'users', 'apps', 'password', 'import', 'offices', 'systems', 'mail', 'tokens', 'rules', 'holds', 'health', 'start'];
  const section = $derived(POLICY_VIEWS.includes(route.view) ? 'policies' : SETTINGS_VIEWS.includes(route.view) ? 'settings' : (MAIN.find((name) => name === route.view) ?? 'today'));
  const loadCalendar = () => import('./calendar/CalendarView.svelte');
  const loadNetwork = () => import('./network/Network.svelte');
  const loadPolicies = () => import('./policies/Policies.svelte');
  const loadRooms = () => import('./calendar/RoomsView.svelte');
  const loadSettings = () => import('./settings/Settings.svelte');

  directory.read();
  const waiting = new Waiting();
  const status = $derived(directory.status.value);
  const office = $derived(status?.name ?? '');
  let problem = $state<string | null>(null);
  let main = $state<HTMLElement>();
  let isSearching = $state(false);
  let showsKeys = $state(false);
  /** Whether a user has been signed in since the page was loaded. */
  let wasIn = $state(false);

  /** The single-use code of a sign-in link. */
  const code = $derived(route.view === 'login' ? route.parts[1] : undefined);
  let isFollowingLink = $state(false);
  let linkProblem = $state<string | null>(null);

  const start = () => login.start().then(route.resume.bind(route)).catch((error: unknown) => (problem = explain(error)));
  if (!untrack(() => code)) void start();

  async function followLink(code: string) {
    // A reload must not use the code again.
    route.replace(...route.parts.slice(2));
    isFollowingLink = true;
    try {
      await login.begin({ code });
    } catch (error) {
      await start();
      if (login.isKnown) notices.fail(error);
      else linkProblem = explain(error);
    }
    isFollowingLink = false;
  }
  $effect(() => {
    const once = code;
    if (once) untrack(() => void followLink(once));
  });

  $effect(() => {
    if (login.isKnown) return void (linkProblem = null);
    // Notices and questions name events too.
    untrack(() => {
      notices.forget();
      confirmation.open?.answer(false);
      isSearching = false;
    });
  });
  $effect(() => {
    if (!login.isKnown) return live.stop();
    untrack(() => live.start(wasIn));
    wasIn = true;
  });
  // A page that was opened without a connection has yet to learn who is in; and somebody may log in in another tab.
  $effect(() => {
    if (live.state === 'live' && !login.isConfirmed) look();
  });
  const look = () => void login.look().catch(() => {});
  // Whoever comes for the first time, to a network of one office, is shown around.
  $effect(() => {
    const isNew = status !== undefined && status.members.length <= 1 && localStorage.getItem('fasti-started') === null;
    if (isNew && login.isOperator && location.hash.length <= 2) route.replace('start');
  });
  // The calendar follows the first screen, so that it opens at once, even if the connection drops. `Lazy` reports a failure.
  $effect(() => {
    if (route.view === 'calendar' || waiting.isKnown) loadCalendar().catch(() => {});
  });

  // How far a new office is with the calendar, until all of it is there; and whether the clock has been set.
  const clock = $derived(status?.clock?.stops ? status.clock : null);
  const isComing = $derived(status !== undefined && status.awaited + status.unverified > 0);
  $effect(() => {
    if (!isComing && !clock && !status?.isolated && !status?.merging) return;
    const timer = setInterval(() => directory.status.soon(), 2000);
    return () => clearInterval(timer);
  });

  const since = (time: number | null) => (time === null ? '' : localAt(time).slice(0, 10) === localNow().slice(0, 10) ? atHour(localAt(time)) : atMoment(time));

  const view = $derived(section === 'settings' ? String(t.menu[route.view as keyof typeof t.menu]) : t.menu[section]);
  $effect(() => {
    const count = login.isKnown && waiting.needs.length > 0 ? `(${waiting.needs.length}) ` : '';
    document.title = count + [login.isKnown ? view : '', office, 'Fasti'].filter((part) => part !== '').join(' – ');
  });

  // After going elsewhere the keyboard is there too.
  let shown = '';
  $effect(() => {
    const now = route.view === 'policies' ? route.parts.join() : route.view;
    if (shown !== '' && shown !== now && !main?.contains(document.activeElement)) main?.focus();
    shown = now;
  });

  function keys(event: KeyboardEvent) {
    if (event.key === 'Escape' && !(event.target as Element).closest('.panel, dialog') && !event.defaultPrevented) notices.clear();
    if (isUndo(event)) {
      event.preventDefault();
      return notices.takeBackLast();
    }
    if (!isShortcut(event) || !login.isKnown) return;
    const place = Number(event.key) - 1;
    if (place in MAIN) route.go(MAIN[place]!);
    else if (event.key === '?') showsKeys = true;
    else if (event.key === '/') {
      event.preventDefault();
      isSearching = true;
    } else if (event.key === 'n') {
      event.preventDefault();
      void focusQuickAdd();
    }
  }

  async function focusQuickAdd() {
    if (route.view !== 'calendar') route.go('calendar');
    flushSync();
    await loadCalendar().catch(() => {});
    await tick();
    document.querySelector<HTMLElement>('[aria-keyshortcuts=n]')?.focus();
  }

  async function logOut() {
    if (edits.unsent.length + drafts.unsent.length > 0 && !confirm(t.frame.leaveUnsent)) return;
    await login.end().catch(notices.fail);
  }

  const current = (view: string) => (section === view ? ('page' as const) : undefined);
  const closeMenu = () => document.querySelector<HTMLElement>('.menu:popover-open')?.hidePopover();
  const person = $derived(login.now?.name ?? t.menu.operator);
</script>

<svelte:window onkeydown={keys} onfocusin={({ target }) => target instanceof Element && !target.closest('.menu, [popovertarget]') && closeMenu()} onfocus={() => wasIn && look()} />

{#if problem && !login.now}
  <main class="alone"><h1>Fasti</h1><p class="problem" role="alert">{problem}</p></main>
{:else if code || isFollowingLink}
  <main class="alone"><h1>Fasti</h1></main>
{:else if login.now && !login.isKnown}
  <main class="alone"><Login reason={linkProblem ?? (login.hasExpired ? t.frame.loggedOut : null)} /></main>
{:else if login.now}
  <a class="skip" href={href(...route.parts)} onclick={(event) => (event.preventDefault(), main?.focus())}>{t.menu.skip}</a>
  <header class="top">
    <a class="home" href={href()}><img src="/assets/icon.svg" alt="" width="22" height="22" /> <span>{office || 'Fasti'}</span></a>
    <nav aria-label={t.menu.views}>
      {#each MAIN as view (view)}
        <a href={href(view)} class={{ 'to-network': view === 'network' }} aria-current={current(view)}>
          <Icon name={ICONS[view]} />{t.menu[view]}
          {#if view === 'today' && waiting.needs.length > 0}
            <span class="count" aria-label={t.menu.waiting(waiting.needs.length)}>{waiting.needs.length}</span>
          {/if}
        </a>
      {/each}
    </nav>
    <SyncState isCurrent={section === 'network'} />
    <button type="button" class="plain find" onclick={() => (isSearching = true)} aria-keyshortcuts="/"><Icon name="search" /> <span>{t.search.label}</span> <kbd aria-hidden="true">/</kbd></button>
    <a class="to-settings" href={href('settings')} aria-current={current('settings')}>{t.menu.settings}</a>
    <button type="button" class="person" popovertarget="person-menu" aria-label={person} title={person}>{[...person][0]}</button>
    <div id="person-menu" popover class="menu">
      <strong>{office ? `${person} (${office})` : person}</strong>
      <a href={href('settings')} onclick={closeMenu}>{t.menu.settings}</a>
      <a href={href('apps')} onclick={closeMenu}>{t.menu.apps}</a>
      {#if login.now.by === 'password'}<a href={href('password')} onclick={closeMenu}>{t.menu.password}</a>{/if}
      <button type="button" class="plain" onclick={() => (closeMenu(), (showsKeys = true))}>{t.menu.keys} <kbd>?</kbd></button>
      <p>{#each Object.entries(LANGUAGES) as [lang, name] (lang)}<button type="button" class="plain" {lang} aria-pressed={lang === document.documentElement.lang} onclick={() => speak(lang)}>{name}</button>{/each}</p>
      <div class="themes" role="group" aria-label={t.menu.theme}>
        {#each THEMES as name (name)}<button type="button" class="plain" aria-pressed={name === theme.current} onclick={() => setTheme(name)}>{t.menu.themes[name]}</button>{/each}
      </div>
      {#if login.now.by !== 'proxy'}<button type="button" class="plain" onclick={logOut}>{t.menu.logOut}</button>{/if}
    </div>
  </header>
  <Unsent />
  {#if live.state === 'lost'}<p class="banner" role="status">{t.frame.offline}</p>
  {:else if status?.not_admitted}<p class="banner warning" role="status">{t.sync.notAdmitted}</p>
  {:else if status?.isolated}<p class="banner warning" role="status">{t.sync.noContact(since(status.last_contact))}</p>{/if}
  {#if isComing && status}
    <p class="banner" role="status">
      {t.frame.isNew(status.entries.toLocaleString(), (status.entries + status.awaited).toLocaleString())}
      {#if status.unverified > 0}{t.frame.unverified}{/if}
    </p>
  {/if}
  {#if clock}
    <p class="banner" role="status">{t.frame.clock(Math.round(Math.abs(clock.ahead) / 60_000).toLocaleString(), clock.ahead < 0, clock.offices)}</p>
  {/if}
  <main aria-label={view} bind:this={main} class={{ fills: route.view === 'calendar' }} tabindex="-1">
    <Boundary>
      {#if route.view === 'calendar'}<Lazy load={loadCalendar} />
      {:else if route.view === 'rooms'}<Lazy load={loadRooms} />
      {:else if route.view === 'network'}<Lazy load={loadNetwork} />
      {:else if section === 'policies'}<Lazy load={loadPolicies} />
      {:else if section === 'settings'}<Lazy load={loadSettings} />
      {:else}<Today {waiting} />
      {/if}
    </Boundary>
  </main>
  {#if isSearching}<Boundary><Search close={() => (isSearching = false)} /></Boundary>{/if}
  {#if showsKeys}
    <Dialog title={t.keys.title} close={() => (showsKeys = false)}>
      <dl class="keys">{#each t.keys.all as [key, does] (key)}<div><dt><kbd>{key}</kbd></dt><dd>{does}</dd></div>{/each}</dl>
      <p><label><input type="checkbox" bind:checked={shortcuts.isOn} /> {t.keys.areOn}</label></p>
      <p><label><input type="checkbox" bind:checked={hidesUndo.isOn} /> {t.keys.sends}</label></p>
    </Dialog>
  {/if}
{/if}

<ConfirmDialog />
<NoticeList />
