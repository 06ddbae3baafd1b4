<!-- The Network view, which is loaded on demand: the offices, their links and their systems, and how far a policy has come. -->
<script module lang="ts">
  import { adoptStyles } from '../lib/Lazy.svelte';
  import css from './network.css?inline';

  adoptStyles(css);
</script>

<script lang="ts">
  import { untrack } from 'svelte';
  import LazyCard from '../conflicts/LazyCard.svelte';
  import { readConflicts } from '../conflicts/list.svelte';
  import type { Status, Subscription } from '../lib/answers';
  import { withQuery } from '../lib/api';
  import { directory } from '../lib/directory.svelte';
  import { live } from '../lib/live.svelte';
  import { reading } from '../lib/read.svelte';
  import { href, route } from '../lib/route.svelte';
  import { login } from '../lib/session.svelte';
  import { readSystems } from '../lib/systems';
  import { t } from '../lib/texts';
  import { words } from '../texts/network';
  import Cards from './Cards.svelte';
  import Demo from './Demo.svelte';
  import Mark from './Mark.svelte';
  import OfficeFacts from './OfficeFacts.svelte';
  import { describeLinks, hasProblem, officesOf } from './offices';
  import OfficeTable from './OfficeTable.svelte';
  import PolicyChoice from './PolicyChoice.svelte';
  import Ring from './Ring.svelte';

  /** Links, receipts and confirmations change without any entry. */
  const EVERY_MS = 1000;
  const PROBLEMS_MAX = 6;
  const KINDS = ['own', 'peer', 'down', 'unknown'] as const;

  const uid = $derived(route.parts[1]);
  const watch = (chosen: string) => route.replace('network', ...(chosen ? [chosen] : []));
  const read = reading(() => withQuery('/v1/status', { topology: 'true', policy: uid }), (answer: Status) => answer, () => true, EVERY_MS);
  const status = $derived(read.value);
  const reach = $derived(status?.policy);
  const conflicts = readConflicts(() => (login.mayEdit ? reach?.uid : undefined));
  let heading: HTMLElement;
  const summaries = readSystems();
  const systems = $derived(summaries.value ?? []);
  const mayHaveErrors = $derived(systems.some(({ office, condition }) => office === status?.office && condition !== 'up_to_date'));
  const subscriptions = reading(() => mayHaveErrors && '/v1/subscriptions', (list: { subscriptions: Subscription[] }) => list.subscriptions, () => false, 3 * EVERY_MS);

  const offices = $derived(status ? officesOf(status, systems, subscriptions.value ?? []) : []);
  const online = $derived(offices.filter((office) => office.isOnline).length);
  const problems = $derived(offices.filter(hasProblem));
  // The header reads its status less often, and must not contradict the map.
  $effect(() => {
    void online;
    untrack(() => directory.status.soon());
  });

  let selected = $state<string>();
  const office = $derived(offices.find(({ id }) => id === selected));
  let width = $state(0);
  const Drawing = $derived(offices.length <= (width < 560 ? 5 : 6) ? Cards : Ring);
  const meters = $derived.by((): [label: string, count: number, of: number, unit: string][] => {
    if (reach) return [[words.receivedBy, reach.held_by, reach.offices.length, words.offices], [words.confirmedBy, reach.confirmed_by, reach.systems, words.systems]];
    const upToDate = systems.filter(({ condition }) => condition === 'up_to_date').length;
    return [[t.states.linked, online, offices.length, words.offices], [t.states.holds, upToDate, systems.length, words.systems]];
  });
</script>

<div class="network">
  <header class="bar">
    <h1 tabindex="-1" bind:this={heading}>{t.menu.network}</h1>
    {#if status?.demo}<p class="pitch">{words.demo.pitch}</p>{/if}
  </header>
  {#if read.problem}<p class="problem" role="alert">{read.problem} {#if uid}<a href={href('network')}>{words.showAll}</a>{/if}</p>{/if}
  {#if live.state === 'lost'}
    <!-- The last map would look current. -->
    <p class="note">{t.problems.unreachable}</p>
  {:else if status?.not_admitted}
    <!-- The others are out of reach, so their last states would mislead. -->
    <p class="note">{t.network.toReturn}</p>
  {:else if status}
    <div class="layout">
      <section class={['card map', { watching: reach }]} aria-label={words.map}>
        <header>
          <PolicyChoice {uid} {reach} choose={watch} />
          <dl>
            {#each meters.filter(([, , of]) => of > 0) as [label, count, of, unit] (label)}
              <div style:--part="{(100 * count) / of}%"><dt>{label}</dt><dd>{words.countOf(count, of)} <span class="quiet">{unit}</span></dd></div>
            {/each}
          </dl>
        </header>
        {#if reach?.awaits_approval}<p class="note">{words.awaitsApproval}</p>{/if}
        {#if conflicts.problem}<p class="problem" role="alert">{conflicts.problem}</p>{/if}
        {#each conflicts.all as conflict (conflict.id)}<LazyCard {conflict} resolved={() => heading?.focus()} />{/each}
        <div class="drawing"><div bind:clientWidth={width}>{#if width > 0}<Drawing {offices} {width} version={reach?.entry} bind:selected />{/if}</div></div>
        <ul class="key" aria-hidden="true">
          {#each KINDS.filter((kind) => Drawing === Cards || kind !== 'down') as kind (kind)}
            <li><svg width="22" height="6"><path class={['wire', kind, { reached: kind === 'own' && reach }]} d="M2 3h19" /></svg>{words.kinds[kind]}</li>
          {/each}
          {#if Drawing === Ring}
            <li><Mark tone={reach ? 'good' : 'plain'} />{reach ? words.received : t.states.holds}</li>
            <li><Mark tone="waiting" />{reach ? words.noReceipt : t.sync.syncing}</li>
            <li><Mark tone="bad" />{t.states.away}</li>
            <li><svg width="7" height="7"><rect class="plug tone-{reach ? 'good' : 'plain'}" width="7" height="7" rx="1" /></svg>{t.menu.systems}</li>
          {/if}
        </ul>
      </section>
      {#if status.demo && login.isOperator}<Demo target={office ?? offices.at(-1)!} {watch} />{/if}
      <div class="about">
        {#if office}<section class="card" aria-label={office.name}><OfficeFacts {office} />{#if office.holds !== undefined && office.tone !== 'good' && office.tone !== 'waiting'}<p class="quiet">{office.holds ? words.received : words.noReceipt}</p>{/if}<p class="quiet">{words.links}: {describeLinks(office, offices)}</p></section>{/if}
        <section class="card" aria-labelledby="network-problems">
          <h2 id="network-problems">{words.problems}</h2>
          {#each problems.slice(0, PROBLEMS_MAX) as troubled (troubled.id)}
            <OfficeFacts office={troubled} isBrief />
          {:else}
            {#if summaries.value}<div class="fact"><Mark tone="good" /><p>{offices.length > 1 ? words.allWell : words.alone}</p></div>{/if}
          {/each}
          {#if summaries.problem}<p class="problem" role="alert">{summaries.problem}</p>{/if}
          {#if problems.length > PROBLEMS_MAX}<p class="quiet">{words.moreBelow(problems.length - PROBLEMS_MAX)}</p>{/if}
          {#if login.isOperator}<p class="manage"><a href={href('offices')}>{words.manageOffices}</a> <a href={href('systems')}>{words.manageSystems}</a></p>{/if}
        </section>
      </div>
    </div>
    {#if Drawing === Ring && width > 0}<OfficeTable {offices} policy={reach?.title} />{/if}
  {/if}
</div>
