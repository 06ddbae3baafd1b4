<!-- All policies, each on a line of time: what is in force, what is asked for, and what comes. -->
<script lang="ts">
  import { reading } from '../lib/read.svelte';
  import { href } from '../lib/route.svelte';
  import { login } from '../lib/session.svelte';
  import { t } from '../lib/texts';
  import { DAY, atWall, format, localNow, wall } from '../lib/time';
  import type { Policy } from '../lib/types';
  import NewPolicy from './NewPolicy.svelte';
  import PolicyState from './PolicyState.svelte';
  import { datesOf } from './text';

  const policies = reading(() => '/v1/policies', (it: { policies: Policy[] }) => it.policies);

  /** Rows at a time: a browser takes long for thousands. */
  const PAGE = 100;
  let rows = $state(PAGE);
  let words = $state('');
  let months = $state(3);
  const today = localNow().slice(0, 10);
  const from = $derived(wall(`${today.slice(0, 7)}-01`));
  const to = $derived(Date.UTC(Number(today.slice(0, 4)), Number(today.slice(5, 7)) - 1 + months, 1));
  const place = (at: number) => Math.min(Math.max((100 * (at - from)) / (to - from), 0), 100);
  const monthName = format({ month: 'short' });
  const heads = $derived(Array.from({ length: months }, (_, at) => Date.UTC(Number(today.slice(0, 4)), Number(today.slice(5, 7)) - 1 + at, 1)));

  const spanOf = ({ content, approved }: Policy) => {
    const { start, end } = datesOf(approved[0]?.content ?? content);
    return { start, end, from: place(wall(start)), to: end === '' ? 100 : place(wall(end) + DAY) };
  };
  /** What is neither in force nor asked for, and has no day to come, stands back. */
  const isPast = (it: Policy) => {
    const { start, end } = spanOf(it);
    return it.proposed.length === 0 && (end !== '' || it.state !== 'approved') && wall(end || start) < from;
  };
  let showsPast = $state(false);
  const past = $derived(showsPast || words.trim() !== '' ? 0 : (policies.value ?? []).filter(isPast).length);
  const found = $derived(
    (policies.value ?? [])
      .filter((it) => `${it.policy} ${it.title} ${t.policies.states[it.state]}`.toLowerCase().includes(words.trim().toLowerCase()))
      .filter((it) => past === 0 || !isPast(it))
      .sort((a, b) => Number(isPast(a)) - Number(isPast(b)) || spanOf(a).start.localeCompare(spanOf(b).start)),
  );

  let isAdding = $state(false);
</script>

<header class="bar">
  <h1>{t.policies.title}</h1>
  <input type="search" aria-label={t.policies.find} placeholder={t.policies.find} bind:value={words} />
  <div class="group" role="group" aria-label={t.policies.timeline}>
    <button type="button" aria-pressed={months === 3} onclick={() => (months = 3)}>{t.policies.quarter}</button>
    <button type="button" aria-pressed={months === 12} onclick={() => (months = 12)}>{t.policies.year}</button>
  </div>
  {#if login.mayEdit}<button type="button" class="primary" onclick={() => (isAdding = true)}>{t.policies.publish}</button>{/if}
</header>
{#if policies.problem}<p class="problem" role="alert">{policies.problem}</p>{/if}
{#if policies.value?.length === 0}<p class="empty">{t.policies.none}</p>{:else if policies.value && found.length + past === 0}<p class="empty">{t.search.none}</p>{/if}
{#if found.length > 0}
  <div class="timeline">
    <div class="line head" aria-hidden="true"><span></span><div class="track">{#each heads as at (at)}<span style="left:{place(at)}%">{monthName.format(at)}</span>{/each}</div></div>
    <ul>
      {#each found.slice(0, rows) as policy (policy.uid)}
        {@const span = spanOf(policy)}
        <li class="line">
          <span class="name"><a href={href('policies', policy.policy)}>{policy.title}</a> <span class="quiet">{policy.policy}</span> <PolicyState {policy} /></span>
          <div class="track" style:--now="{place(wall(today))}%">
            {#if span.to > span.from}
              <span class="bar-of {policy.state}" class:changed={policy.changed} style="left:{span.from}%;width:{span.to - span.from}%"></span>
            {/if}
            <span class="dates quiet">{span.start && atWall(span.start, true)}{span.end && ` – ${atWall(span.end, true)}`}</span>
          </div>
        </li>
      {/each}
    </ul>
  </div>
  {#if found.length > rows}<button type="button" onclick={() => (rows += PAGE)}>{t.calendar.more(found.length - rows)}</button>{/if}
{/if}
{#if past > 0}<div class="buttons"><button type="button" onclick={() => (showsPast = true)}>{t.policies.earlier} ({past})</button></div>{/if}
{#if isAdding}<NewPolicy close={() => (isAdding = false)} />{/if}
