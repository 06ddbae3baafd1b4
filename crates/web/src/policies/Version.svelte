<!-- A numbered or proposed version of a policy, with the terms of any of its periods. -->
<script lang="ts">
  import { isPolicy } from '../calendar/effective';
  import type { NumberedVersion } from '../lib/answers';
  import { reading } from '../lib/read.svelte';
  import { href, route } from '../lib/route.svelte';
  import { t } from '../lib/texts';
  import { atWall, isDay } from '../lib/time';
  import type { Policy } from '../lib/types';
  import { adoptedOf, amendedDay, amendmentsOf, contentOn } from './amendments';
  import Changes from './Changes.svelte';
  import { datesOf } from './dates';
  import Details from './Details.svelte';
  import { differencesOfEvents } from './differences';
  import Differences from './Differences.svelte';
  import { versionName, type Numbered } from './progress';
  import { pathOf } from './requests';
  import Terms from './Terms.svelte';
  import { daysOf } from './text';
  import Versions from './Versions.svelte';

  /** Without a number, it is the working copy. */
  let { policy, versions, number }: { policy: Policy; versions: Numbered[]; number: number | undefined } = $props();

  const day = $derived(route.parts.slice(3).find(isDay));
  const listed = $derived(versions.find((other) => other.number === number));
  const previous = $derived(versions.filter((other) => other.number < (number ?? 0)).at(-1)?.number);
  const read = (number: () => number | undefined) => reading(() => number() !== undefined && `${pathOf(policy)}/versions/${number()}`, (version: NumberedVersion) => version.content);
  const [numbered, earlier] = [read(() => number), read(() => previous)];
  const version = $derived(number === undefined ? policy.content : numbered.value);
  const before = $derived(number === undefined ? adoptedOf(policy)?.content : earlier.value);
</script>

{#if version}
  {const { start } = $derived(datesOf(version))}
  {const days = $derived([start, ...amendmentsOf(version).map(([from]) => from).filter((from) => from > start)])}
  {const shown = $derived(day ?? (before && amendedDay(before, version)) ?? start)}
  {const content = $derived(contentOn(version, shown))}
  <div class="document">
    <article aria-labelledby="title">
      <p class="paper">{policy.policy}</p>
      <h1 id="title" tabindex="-1" {@attach (heading) => heading.focus()}>{content.title ?? policy.policy}</h1>
      <p class="days"><span>{daysOf(content)}</span></p>
      <p class="note"><strong>{number === undefined ? t.reading.proposed : listed ? versionName(listed) : t.reading.version(number)}</strong> · <a href={href('policies', route.parts[1]!)}>{t.reading.current}</a>{#if number === undefined}&nbsp;· <a href={href('policies', route.parts[1]!, 'review')}>{t.needs.read}</a>{/if}</p>
      {#if previous}
        <details class="changes review">
          <summary><strong>{t.reading.since(previous)}</strong></summary>
          {#if isPolicy(version)}<Changes {policy} query={{ from: previous, to: number }} />{:else if before}<Differences changes={differencesOfEvents(before, version)} />{/if}
        </details>
      {/if}
      {#if start && days.length > 1}
        <nav class="tabs" aria-label={t.policies.timeline}>
          {#each days as from (from)}
            <a href={href('policies', route.parts[1]!, number === undefined ? 'proposed' : `v${number}`, from)} aria-current={from === (days.filter((other) => other <= shown).at(-1) ?? start) ? 'date' : undefined}>{t.timeline.from(atWall(from, true))}</a>
          {/each}
        </nav>
      {/if}
      <Terms {content} />
    </article>
    <aside>
      <Details {content} />
      {#if number !== undefined && versions.length > 0}<Versions {policy} {versions} shown={number} />{/if}
    </aside>
  </div>
{:else if numbered.problem}
  <h1 id="title">{policy.policy}</h1>
  <p class="problem" role="alert">{numbered.problem}</p>
{/if}
