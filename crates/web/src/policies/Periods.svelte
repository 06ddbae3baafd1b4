<!-- One policy's timeline: each day on which its terms or its standing change. -->
<script lang="ts">
  import type { Period, PolicyStage } from '../lib/answers';
  import { href } from '../lib/route.svelte';
  import { t } from '../lib/texts';
  import { atWall, dayAfter } from '../lib/time';
  import type { CalendarEvent } from '../lib/types';
  import { amendmentsOf, contentOn } from './amendments';
  import { differenceOfParagraphs, differenceOfTexts } from './differences';
  import Differences from './Differences.svelte';
  import PeriodBadge from './PeriodBadge.svelte';
  import Prose from './Prose.svelte';
  import { amendmentParts, originalParts, textOf } from './text';

  /** `content` is the adopted version. With `linkTo`, periods link to their terms instead of listing their changed paragraphs. */
  let { periods, stage, content, day, today = day, linkTo }: { periods: Period[]; stage?: PolicyStage | undefined; content: CalendarEvent; day: string; today?: string; linkTo?: (day: string) => string } = $props();
  const id = $props.id();

  const textOn = (date: string): string => textOf(contentOn(content, date));

  const SECTIONS_MAX = 3;
  function sectionsOf({ paragraphs = [] }: Period) {
    const headings = [...new Set(paragraphs.flatMap(({ heading }) => heading ?? []))];
    return headings.slice(0, SECTIONS_MAX).join(', ') + (headings.length > SECTIONS_MAX ? ', …' : '');
  }

  function partsOf({ amendments }: Period, index: number) {
    const amended = amendmentsOf(content).flatMap(([from, fields]) => (amendments.includes(from) ? amendmentParts(content, fields) : []));
    return [...new Map([...(index === 0 ? originalParts(content) : []), ...amended].map((part) => [part.key, part])).values()];
  }
</script>

{#if periods.some(({ amendments, standing }) => amendments.length > 0 || (periods.length > 1 && standing !== 'in_force' && standing !== 'ended' && standing !== 'draft'))}
  <h2 {id}>{t.policies.timeline}</h2>
  <ol class="periods" aria-labelledby={id} {@attach (list) => list.scrollTo(0, list.querySelector<HTMLElement>('[aria-current]')?.offsetTop ?? 0)}>
    {#each periods as period, index (period.from)}
      {const { from, until, standing, superseded_by } = $derived(period)}
      {const isNow = $derived(from <= day && day <= (until ?? day))}
      {const days = $derived(until ? t.policies.days(atWall(from, true), atWall(until, true)) : t.timeline.from(atWall(from, true)))}
      <li data-standing={standing} aria-current={isNow ? 'date' : undefined}>
        <strong>{#if linkTo}<a href={linkTo(from)}>{days}</a>{:else}{days}{/if}</strong>
        {#if isNow || standing !== 'in_force' || today <= (until ?? today)}<PeriodBadge {stage} {period} {today} />{/if}
        {#if superseded_by}<a href={href('policies', superseded_by)}>{superseded_by}</a>{/if}
        {#each partsOf(period, index) as { key, name, value } (key)}
          {#if key === 'text' && linkTo}<p>{index === 0 ? t.timeline.original : [t.reading.textAmended, sectionsOf(period)].filter(Boolean).join(': ')}</p>
          {:else if key === 'text' && index > 0}<Differences changes={[differenceOfTexts(textOn(dayAfter(from, -1)), textOn(from))]} />
          {:else if key === 'text'}<details><summary>{name}</summary><Prose text={value} level={3} /></details>{:else}<p>{name}: {value}</p>{/if}
        {:else}
          <!-- A report lacks the content of a published policy with a pending change. -->
          {#each period.changes.filter(({ name }) => name !== 'description') as { name, label, text } (name)}<p>{label}: {text}</p>{/each}
          {#if period.paragraphs}<Differences changes={[differenceOfParagraphs(period.paragraphs)]} />{/if}
        {/each}
      </li>
    {/each}
  </ol>
{/if}
