<!-- All policies on a day, filtered: as a list, a table by office or a timeline. -->
<script lang="ts">
  import { untrack } from 'svelte';
  import type { PolicySettings } from '../lib/answers';
  import { directory } from '../lib/directory.svelte';
  import { hasAllWords } from '../lib/matches';
  import { reading } from '../lib/read.svelte';
  import { href, route } from '../lib/route.svelte';
  import { login } from '../lib/session.svelte';
  import { t } from './texts';
  import { atWall, isDay, localNow } from '../lib/time';
  import { listRows } from './list.svelte';
  import OfficeTable from './OfficeTable.svelte';
  import { readOverview } from './overview.svelte';
  import PolicyList from './PolicyList.svelte';
  import { FILTERS, byUrgency, downloadCsv, matches } from './progress';
  import Timeline from './Timeline.svelte';

  /** `tab` is the first part of the address. */
  let { tab }: { tab: string } = $props();
  const id = $props.id();

  const KNOWN = 'known-';
  /** No change announces a new day. */
  const DAY_CHECK_MS = 5000;
  /** Standings change at midnight in the network's time zone, which may not be the reader's. */
  const settings = reading(() => '/v1/policy-settings', (answer: PolicySettings) => answer, undefined, DAY_CHECK_MS);
  const today = localNow().slice(0, 10);
  const picked = $derived([route.parts[1]?.replace(KNOWN, '')].find(isDay) ?? '');
  const day = $derived(picked || (settings.value?.today ?? today));
  const isAsKnown = $derived(picked !== '' && picked < today && route.parts[1]!.startsWith(KNOWN));
  const viewpoint = $derived({ day: picked, isAsKnown });
  const overview = readOverview(() => viewpoint);
  /** The filters are in the address, as VIEW/DAY/FILTER/OFFICE/WORDS. */
  const chosen = $derived.by(() => {
    const [, , filter, office = 'all', words = ''] = route.parts;
    return { picked, isAsKnown, filter: FILTERS.find((known) => known === filter) ?? 'all', office: office === 'all' ? '' : office, words };
  });
  function choose(change: Partial<typeof chosen>) {
    const { picked, isAsKnown, filter, office, words } = { ...chosen, ...change };
    route.replace(tab, picked ? (isAsKnown ? KNOWN : '') + picked : 'now', filter, office || 'all', ...(words ? [words] : []));
  }

  /** Titles match at once. The node searches the texts when the user pauses. */
  const PAUSE_MS = 400;
  let searched = $state('');
  const search = readOverview(() => viewpoint, () => searched);
  $effect(() => {
    const words = chosen.words.trim();
    const timer = setTimeout(() => (searched = words), PAUSE_MS);
    return () => clearTimeout(timer);
  });
  const refresh = () => [overview, search].forEach((read) => read.refresh());
  let lastDay: string | undefined;
  $effect(() => {
    if (settings.askedAt === 0) return;
    const current = settings.value?.today;
    if (lastDay !== undefined && lastDay !== current) untrack(refresh);
    lastDay = current;
  });
  const isComplete = $derived(overview.isComplete && (chosen.words.trim() === '' || (searched === chosen.words.trim() && search.isComplete)));
  const problem = $derived(overview.problem ?? (searched ? search.problem : null));
  const isFound = $derived.by(() => {
    const inText = new Set([...search.rows, ...search.drafts].map(({ policy }) => policy));
    return ({ policy, title }: { policy: string; title: string }) => inText.has(policy) || hasAllWords(`${policy} ${title}`, chosen.words);
  });
  const draftsIn = (filter: string) => overview.drafts.filter((draft) => !picked && isFound(draft) && (filter === 'all' || (filter === 'pending' && draft.state === 'proposed')));
  const drafts = $derived(draftsIn(chosen.filter));

  /** Policies bind no auditor, so an auditor's users read about the whole network. So does the table by office. */
  const isAuditor = $derived(directory.offices.some(({ self, roles }) => self && roles.join() === 'auditor'));
  const reader = $derived(chosen.office || (tab === 'compliance' || isAuditor ? '' : (login.now?.office ?? '')));
  const columns = $derived(overview.offices.filter(({ office }) => chosen.office === '' || office === chosen.office));
  const sorted = $derived(byUrgency(overview.rows, chosen.office));
  const found = $derived(sorted.filter(isFound));
  const groups = $derived(FILTERS.map((filter) => ({ filter, rows: found.filter((row) => matches(row, filter, chosen.office, reader)) })));
  const rows = $derived(groups.find(({ filter }) => filter === chosen.filter)!.rows);
  const listed = $derived(tab === 'list' ? listRows(rows, day, reader) : undefined);
  const caption = $derived([t.overview.count(rows.length, atWall(day, true)), isAsKnown && t.review.asKnown, chosen.filter !== 'all' && t.overview.filters[chosen.filter], chosen.office && columns[0]?.name, chosen.words.trim() && `“${chosen.words.trim()}”`].filter(Boolean).join(' · '));
  const isEmpty = $derived(overview.isComplete && !picked && overview.rows.length + overview.drafts.length === 0);
  /** On a phone, the filters other than the search open on request. */
  let showsFilters = $state(false);
</script>

<div class="tiles screen" hidden={isEmpty} role="group" aria-label={t.systems.state}>
  {#each groups as { filter, rows } (filter)}
    <button type="button" class={{ alarm: filter === 'overdue' && rows.length > 0 }} aria-pressed={filter === chosen.filter} onclick={() => choose({ filter })}>
      <strong>{overview.isComplete || overview.rows.length > 0 ? (rows.length + (filter === 'pending' ? draftsIn(filter).length : 0)).toLocaleString() : '–'}</strong> {t.overview.filters[filter]}
    </button>
  {/each}
</div>
<div class={['filters screen', { open: showsFilters }]} hidden={isEmpty}>
  <input type="search" aria-label={t.policies.find} placeholder={t.policies.find} maxlength="60" bind:value={() => chosen.words, (words) => choose({ words })} />
  <button type="button" class={['opens-filters', { action: chosen.office || picked }]} aria-expanded={showsFilters} onclick={() => (showsFilters = !showsFilters)}>{t.overview.moreFilters}</button>
  <select aria-label={t.network.office} value={chosen.office} onchange={({ currentTarget }) => choose({ office: currentTarget.value })}>
    <option value="">{t.terms.allOffices}</option>
    {#each overview.offices as { office, name } (office)}<option value={office}>{name}</option>{/each}
  </select>
  <span>
    <label for={id}>{t.review.inEffectOn}</label>
    <input {id} type="date" value={picked} oninput={({ currentTarget: { value, validity } }) => (isDay(value) || (value === '' && !validity.badInput)) && choose({ picked: value })} />
    {#if picked !== '' && picked < today}<label><input type="checkbox" checked={isAsKnown} onchange={() => choose({ isAsKnown: !isAsKnown })} /> {t.review.asKnown}</label>{/if}
  </span>
  <span class="end">
    {#if !overview.isLive}<button type="button" onclick={refresh}>{t.overview.refresh}</button>{/if}
    <button type="button" disabled={!isComplete} onclick={() => print()}>{t.report.print}</button>
    <button type="button" disabled={!isComplete} onclick={() => downloadCsv(listed?.map(({ row }) => row) ?? rows, columns, day, tab === 'compliance' ? '' : reader)}>{t.overview.export}</button>
  </span>
</div>
{#if problem}<p class="problem" role="alert">{problem}</p>{/if}
{#if drafts.length > 0}
  <section class="card policy-drafts screen" aria-labelledby="{id}-drafts">
    <h2 id="{id}-drafts">{t.authoring.drafts}</h2>
    <ul>
      {#each drafts as { policy, title, stage }, index (index)}
        <li><a href={href('policies', policy)}>{title}</a> <span class="quiet">{policy}</span> {#if stage !== 'draft'}<span class="badge warning">{t.policies.stages[stage]}</span>{/if}</li>
      {/each}
    </ul>
  </section>
{/if}
<p class="quiet caption" role="status" hidden={isEmpty}>{isComplete ? caption : problem ? '' : t.overview.loading(overview.rows.length)}</p>
{#if searched && !picked}<p class="quiet">{t.overview.searchedDay(atWall(day, true))}</p>{/if}
{#if rows.length > 0}
  {#key `${searched} ${chosen.filter} ${chosen.office} ${picked}`}
    {#if listed}<PolicyList {listed} {viewpoint} {reader} offices={columns} words={searched} />
    {:else if tab === 'timeline'}<Timeline {rows} {day} {reader} />
    {:else}<OfficeTable {rows} offices={columns} {viewpoint} />{/if}
  {/key}
{:else if isComplete && drafts.length === 0}
  <p class="empty">{overview.rows.length > 0 ? t.search.none : isAsKnown ? t.report.none : t.policies.none}</p>
{/if}
