<!-- All policies as of a day, filtered: as a table by office, or as a timeline. -->
<script module lang="ts">
  import type { Filter } from './progress';

  /** Kept while the user opens a policy and comes back. */
  const chosen = $state({ words: '', filter: 'all' as Filter, office: '' });
</script>

<script lang="ts">
  import { route } from '../lib/route.svelte';
  import { t } from '../lib/texts';
  import { atWall, isDay, localNow } from '../lib/time';
  import OfficeTable from './OfficeTable.svelte';
  import { readOverview } from './overview.svelte';
  import { FILTERS, byUrgency, csvOf, matches } from './progress';
  import Timeline from './Timeline.svelte';

  let { isTimeline }: { isTimeline: boolean } = $props();
  const id = $props.id();

  const asOf = $derived(isDay(route.parts[1]) ? route.parts[1] : '');
  const day = $derived(asOf || localNow().slice(0, 10));
  const overview = readOverview(() => asOf);
  const setAsOf = (value: string) => route.replace(isTimeline ? 'timeline' : value ? 'compliance' : 'policies', ...(value ? [value] : []));

  const columns = $derived(overview.offices.filter(({ office }) => chosen.office === '' || office === chosen.office));
  const sorted = $derived(byUrgency(overview.rows, chosen.office));
  const found = $derived.by(() => {
    const words = chosen.words.toLowerCase().split(/\s+/);
    return sorted.filter(({ policy, title }) => words.every((word) => `${policy} ${title}`.toLowerCase().includes(word)));
  });
  const groups = $derived(FILTERS.map((filter) => ({ filter, rows: found.filter((row) => matches(row, filter, chosen.office)) })));
  const rows = $derived(groups.find(({ filter }) => filter === chosen.filter)!.rows);
  const caption = $derived([t.overview.count(rows.length, atWall(day, true)), chosen.filter !== 'all' && t.overview.filters[chosen.filter], chosen.office && columns[0]?.name, chosen.words.trim() && `“${chosen.words.trim()}”`].filter(Boolean).join(' · '));

  function download() {
    const url = URL.createObjectURL(new Blob([csvOf(rows, columns)], { type: 'text/csv' }));
    Object.assign(document.createElement('a'), { href: url, download: `fasti-policies-${day}.csv` }).click();
    setTimeout(() => URL.revokeObjectURL(url), 60_000);
  }
</script>

<div class="tiles screen" role="group" aria-label={t.systems.state}>
  {#each groups as { filter, rows } (filter)}
    <button type="button" class:alarm={filter === 'overdue' && rows.length > 0} aria-pressed={filter === chosen.filter} onclick={() => (chosen.filter = filter)}>
      <strong>{overview.isComplete || overview.rows.length > 0 ? rows.length.toLocaleString() : '–'}</strong> {t.overview.filters[filter]}
    </button>
  {/each}
</div>
<div class="filters screen">
  <input type="search" aria-label={t.policies.find} placeholder={t.policies.find} bind:value={chosen.words} />
  <select aria-label={t.network.office} bind:value={chosen.office}>
    <option value="">{t.terms.allOffices}</option>
    {#each overview.offices as { office, name } (office)}<option value={office}>{name}</option>{/each}
  </select>
  <span>
    <label for={id}>{t.report.asOf}</label>
    <input {id} type="date" value={asOf} oninput={({ currentTarget: { value, validity } }) => (isDay(value) || (value === '' && !validity.badInput)) && setAsOf(value)} />
  </span>
  <span class="end">
    {#if !overview.isLive}<button type="button" onclick={overview.refresh}>{t.overview.refresh}</button>{/if}
    <button type="button" disabled={!overview.isComplete} onclick={() => print()}>{t.report.print}</button>
    <button type="button" disabled={!overview.isComplete} onclick={download}>{t.overview.export}</button>
  </span>
</div>
{#if overview.problem}<p class="problem" role="alert">{overview.problem}</p>{/if}
<p class="quiet" role="status">{overview.isComplete ? caption : overview.problem ? '' : t.overview.loading(overview.rows.length)}</p>
{#if rows.length > 0}
  {#key `${chosen.words} ${chosen.filter} ${chosen.office} ${day}`}
    {#if isTimeline}<Timeline {rows} {day} />{:else}<OfficeTable {rows} offices={columns} {asOf} />{/if}
  {/key}
{:else if overview.isComplete}
  <p class="empty">{overview.rows.length > 0 ? t.search.none : asOf ? t.report.none : t.policies.none}</p>
{/if}
