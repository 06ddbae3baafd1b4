<!-- Each office's progress on each policy. With many offices, cells shrink to symbols. -->
<script lang="ts">
  import type { OverviewOffice } from '../lib/answers';
  import { href } from '../lib/route.svelte';
  import { scrolls } from '../lib/scrolls';
  import { t } from '../lib/texts';
  import { atWall } from '../lib/time';
  import type { Row } from './overview.svelte';
  import Pager from './Pager.svelte';
  import PolicyState from './PolicyState.svelte';
  import { STAGES, describeProgress, stagesOf, worstOf } from './progress';

  let { rows, offices, asOf }: { rows: Row[]; offices: OverviewOffice[]; asOf: string } = $props();

  const LABELED_OFFICES_MAX = 6;
  const NAMES_MAX = 4;
  const isDense = $derived(offices.length > LABELED_OFFICES_MAX);
</script>

{#if isDense}
  <ul class="legend">{#each STAGES as stage (stage)}<li data-stage={stage}>{t.overview.stages[stage]}</li>{/each}</ul>
{/if}
<Pager items={rows}>
  {#snippet children(page)}
    <div class="matrix" class:dense={isDense} {@attach scrolls}>
      <table aria-label={t.overview.byOffice}>
        <thead>
          <tr><th scope="col">{t.report.policy}</th>{#each offices as { office, name } (office)}<th scope="col"><span>{name}</span></th>{/each}</tr>
        </thead>
        <tbody>
          {#each page as row, index (index)}
            {@const worst = worstOf(row, offices)}
            <tr>
              <th scope="row">
                <a href={asOf ? href('report', asOf, row.policy) : href('policies', row.policy)}>{row.title}</a> <PolicyState policy={row} standing={row.standing} />
                <span class="quiet">{[row.policy, row.start && t.policies.days(atWall(row.start, true), ''), row.implement_by && t.signOff.due(atWall(row.implement_by, true))].filter(Boolean).join(' · ')}</span>
                <span class="worst" data-stage={worst.stage}>{worst.stage === 'received' && worst.names.length < offices.length ? `${t.overview.leastProgress} · ` : ''}{t.overview.stages[worst.stage]}: {worst.names.length > NAMES_MAX ? t.policies.heldBy(worst.names.length, offices.length) : worst.names.join(', ')}</span>
              </th>
              {#each offices as { office, name } (office)}
                {@const [stage] = stagesOf(row.progress[office])}
                {@const words = describeProgress(row, office)}
                {#if isDense}
                  {@const text = words.join(', ')}
                  <td data-stage={stage} title="{name}: {text}"><span class="hidden">{text}</span></td>
                {:else}
                  <td data-stage={stage}>{words[0]} {#if words.length > 1}<span class="quiet">{words.slice(1).join(', ')}</span>{/if}</td>
                {/if}
              {/each}
            </tr>
          {/each}
        </tbody>
      </table>
    </div>
  {/snippet}
</Pager>
