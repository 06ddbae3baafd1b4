<!-- The entry point of the policy views, which are loaded on demand. -->
<script module lang="ts">
  import { adoptStyles } from '../lib/Lazy.svelte';
  import css from './overview.css?inline';
  import './styles';

  adoptStyles(css);
</script>

<script lang="ts">
  import { href, route } from '../lib/route.svelte';
  import { login } from '../lib/session.svelte';
  import { t } from './texts';
  import { typed } from '../lib/typed.svelte';
  import { formOf } from './form';
  import { forms } from './forms.svelte';
  import Overview from './Overview.svelte';
  import PolicyPage from './PolicyPage.svelte';
  import Report from './Report.svelte';

  const TABS = { list: t.calendar.list, compliance: t.overview.byOffice, timeline: t.policies.timeline, report: t.report.title };
  const tab = $derived(route.view === 'policies' ? 'list' : route.view);
  const isList = $derived(route.view === 'policies' ? route.parts.length === 1 : route.view !== 'report');
  const unsaved = typed('policy', { number: '', form: formOf({}) });
  let isAdding = $state(false);
  /** The last list, with its filters. */
  let list = $state.raw(['policies']);
  $effect(() => {
    if (!isList) return;
    if (route.parts[1] !== 'new') return void (list = route.parts);
    isAdding = login.mayEdit;
    route.replace('policies');
  });
  $effect(() => {
    if (login.mayEdit) void forms.load();
  });
  const tabHref = (view: string) => (view === 'report' ? href(view) : href(view, ...list.slice(1)));
</script>

{#if route.view === 'policies' && route.parts[1]}
  {#key route.parts[1]}<PolicyPage id={route.parts[1]} back={href(...list)} />{/key}
{:else}
  <header class="bar policies-bar">
    <h1>{t.policies.title}</h1>
    <nav class="tabs screen" aria-label={t.policies.title}>
      {#each Object.entries(TABS) as [view, name] (view)}<a href={tabHref(view)} aria-current={view === tab ? 'page' : undefined}>{name}</a>{/each}
    </nav>
    {#if login.mayEdit}<button type="button" class="primary screen end" onclick={() => (isAdding = true)}>{t.policies.publish}</button>{/if}
  </header>
  {#if login.mayEdit && !isAdding && (unsaved.now.number || unsaved.now.form.title || unsaved.now.form.text)}<p class="note screen">{t.authoring.unsaved(t.policies.publish)}</p>{/if}
  {#if tab === 'report'}<Report />{:else}<Overview {tab} />{/if}
  {#if isAdding && forms.loaded}<forms.loaded.NewPolicy close={() => (isAdding = false)} />{/if}
{/if}
