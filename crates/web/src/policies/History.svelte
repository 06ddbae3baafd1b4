<!-- A policy's edits and decisions, each with its changes, and a comparison of any two versions. The address has the two. -->
<script lang="ts">
  import { SvelteSet } from 'svelte/reactivity';
  import { isPolicy } from '../calendar/effective';
  import Overruled from '../conflicts/Overruled.svelte';
  import type { EventHistory, HistoryEntry } from '../lib/answers';
  import { get, segment, withQuery } from '../lib/api';
  import { notices } from '../lib/notices.svelte';
  import { reading } from '../lib/read.svelte';
  import { route } from '../lib/route.svelte';
  import { t } from '../lib/texts';
  import { atMoment } from '../lib/time';
  import type { Policy } from '../lib/types';
  import { uniqueBy } from '../lib/unique';
  import { signer, timesOf } from '../views/said';
  import Changes from './Changes.svelte';
  import { effectName } from './differences';
  import { isRevert } from './pending';
  import { versionName, type Numbered } from './progress';
  import { decisionWords } from './status';
  import Versions from './Versions.svelte';

  let { policy, versions }: { policy: Policy; versions: Numbered[] } = $props();
  const id = $props.id();

  const PREDECESSOR = 'predecessor';
  const read = reading(() => withQuery(`/v1/events/${segment(policy.uid)}/history`, { limit: 100 }), (page: EventHistory) => page);
  const newest = $derived(read.value);
  let older = $state.raw<EventHistory>();
  const cursor = $derived((older ?? newest)?.next);
  const entries = $derived(uniqueBy([...(older?.edits ?? []), ...(newest?.edits ?? [])], 'entry').filter((entry, index, all) => !isRevert(entry, all[index + 1])).reverse());
  const opened = new SvelteSet<string>();

  async function loadOlder() {
    const page = await get<EventHistory>(withQuery(`/v1/events/${segment(policy.uid)}/history`, { limit: 100, after: cursor }));
    older = { ...page, edits: [...page.edits, ...((older ?? newest)?.edits ?? [])] };
  }

  const replaces = $derived(policy.content['fasti:policy']?.replaces);
  const numbered = $derived(versions.map((version) => ({ value: String(version.number), label: versionName(version) })).reverse());
  const choices = $derived([
    ...(policy.changed || versions.length === 0 ? [{ value: 'working', label: t.review.working }] : []),
    ...numbered,
    ...entries.filter(({ decision }) => !decision).map((entry) => ({ value: entry.entry, label: `${atMoment(entry.time)} · ${signer(entry)}` })),
  ]);
  const [from, to] = $derived([route.parts[3] ?? '', route.parts[4] ?? choices[0]?.value ?? 'working']);
  const compare = (from: string, to: string) => route.replace('policies', route.parts[1]!, 'history', ...(from ? [from, to] : []));

  function actOf(entry: HistoryEntry): string {
    const decision = decisionWords(entry);
    if (decision) return decision;
    if (entry.overruled?.length) return t.policies.settled;
    return entry.fields.includes('@type') ? t.reading.created : t.policies.wrote;
  }

  /** Only a policy has effects. */
  const namesOf = ({ effects = [], fields }: HistoryEntry) => (isPolicy(policy.content) ? effects.filter(({ kind }) => kind === 'term').map(effectName) : fields.flatMap((field) => t.policies.fields[field] ?? []));
  const termsOf = (entry: HistoryEntry) => [...new Set(namesOf(entry))].join(', ');
</script>

{#snippet options()}{#each choices as { value, label } (value)}<option {value}>{label}</option>{/each}{/snippet}

{#snippet line(entry: HistoryEntry)}
  {const number = $derived(versions.find(({ by }) => by.entry === entry.entry)?.number)}
  <strong>{signer(entry)}</strong> {actOf(entry)}
  {#if number}<span class="badge">{t.reading.version(number)}</span>{/if}
  <span class="quiet"><time datetime={new Date(entry.time).toISOString()}>{timesOf(entry)}</time>{termsOf(entry) && ` · ${termsOf(entry)}`}</span
  ><Overruled values={entry.overruled} />{#if entry.reason}<span class="why">{entry.reason}</span>{/if}
{/snippet}

<div class="document">
  <article aria-labelledby="title">
    <h1 id="title" tabindex="-1" {@attach (heading) => heading.focus()}>{policy.title}</h1>
    <p class="days"><span>{t.policies.history}</span></p>
    {#if isPolicy(policy.content)}
      <section class="review" aria-labelledby={id}>
        <header><h2 {id}>{t.review.compare}</h2></header>
        <div class="sides">
          <label for="{id}-from">{t.review.older}</label>
          <select id="{id}-from" bind:value={() => from, (value) => compare(value, to)}>
            <option value="">{t.review.choose}</option>
            {@render options()}
            {#if typeof replaces === 'string'}<option value={PREDECESSOR}>{replaces}</option>{/if}
          </select>
          <label for="{id}-to">{t.review.newer}</label>
          <select id="{id}-to" bind:value={() => to, (value) => compare(from || value, value)}>{@render options()}</select>
        </div>
        {#key `${from} ${to}`}{#if from}<Changes {policy} query={from === PREDECESSOR ? { against: String(replaces), to } : { from, to }} />{/if}{/key}
      </section>
    {/if}
    <ol class="history" aria-label={t.policies.history}>
      {#each entries as entry (entry.entry)}
        <li data-decision={entry.decision}>
          {#if isPolicy(policy.content)}
            <details ontoggle={() => opened.add(entry.entry)}>
              <summary>{@render line(entry)}</summary>
              {#if opened.has(entry.entry)}<div class="review"><Changes {policy} query={{ entry: entry.entry }} /></div>{/if}
            </details>
          {:else}{@render line(entry)}{/if}
        </li>
      {/each}
    </ol>
    {#if cursor}<button type="button" onclick={() => loadOlder().catch(notices.fail)}>{t.review.showOlder}</button>{/if}
  </article>
  {#if versions.length > 0}<aside><Versions {policy} {versions} shown={undefined} /></aside>{/if}
</div>
