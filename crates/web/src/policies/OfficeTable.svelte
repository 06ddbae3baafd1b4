<!-- Each office's progress on each policy. Cells that need no attention, and all cells with many offices, are symbols. Each opens its evidence. -->
<script lang="ts">
  import type { OverviewOffice } from '../lib/answers';
  import { scrolls } from '../lib/scrolls';
  import { t } from './texts';
  import { atWall } from '../lib/time';
  import Evidence from './Evidence.svelte';
  import { linkOf, type Row, type Viewpoint } from './overview.svelte';
  import Pager from './Pager.svelte';
  import PolicyState from './PolicyState.svelte';
  import { STAGES, describeDue, describeOffices, describeProgress, isWell, notesOf, stagesOf, worstOf } from './progress';

  let { rows, offices, viewpoint }: { rows: Row[]; offices: OverviewOffice[]; viewpoint: Viewpoint } = $props();

  const LABELED_OFFICES_MAX = 6;
  /** These need no attention, so they do not accompany a warning. The evidence has them. */
  const RECEIPTS = [t.overview.stages.received, t.overview.stages.confirmed];
  const isDense = $derived(offices.length > LABELED_OFFICES_MAX);

  let opened = $state.raw<{ policy: string; offices: OverviewOffice[] } | null>(null);
  const openedRow = $derived(rows.find(({ policy }) => policy === opened?.policy));

  /** Tab stops only at a row's first office, and the arrow keys reach the others. */
  function walk(event: KeyboardEvent & { currentTarget: HTMLElement }) {
    const [across, down] = { ArrowLeft: [-1, 0], ArrowRight: [1, 0], ArrowUp: [0, -1], ArrowDown: [0, 1] }[event.key] ?? [];
    if (across === undefined || down === undefined || event.altKey || event.metaKey) return;
    event.preventDefault();
    const cell = event.currentTarget.closest('td')!;
    const nextRow = cell.closest('table')!.rows[cell.closest('tr')!.rowIndex + down];
    nextRow?.cells[cell.cellIndex + across]?.querySelector<HTMLElement>(':is(td) > button')?.focus();
  }

  function describeWorst({ stage, names }: ReturnType<typeof worstOf>): string {
    const lagsBehind = stage === 'received' && names.length < offices.length;
    const prefix = lagsBehind ? `${t.overview.leastProgress} · ` : '';
    return `${prefix}${t.overview.stages[stage]}: ${describeOffices(names, offices.length)}`;
  }

  function openAllOffices(row: Row) {
    opened = { policy: row.policy, offices: offices.filter(({ office }) => row.progress[office]) };
  }
</script>

<ul class="legend">{#each STAGES.filter((stage) => isDense || isWell(stage)) as stage (stage)}<li data-stage={stage}>{t.overview.stages[stage]}</li>{/each}</ul>
<Pager items={rows}>
  {#snippet children(page)}
    <div class={['matrix', { dense: isDense }]} {@attach scrolls}>
      <table aria-label={t.overview.byOffice}>
        <thead>
          <tr><th scope="col">{t.report.policy}</th>{#each offices as { office, name } (office)}<th scope="col"><span>{name}</span></th>{/each}</tr>
        </thead>
        <tbody>
          {#each page as row, index (index)}
            {const worst = $derived(worstOf(row, offices))}
            <tr>
              <th scope="row">
                <a href={linkOf(row, viewpoint)}>{row.title}</a> <PolicyState policy={row} standing={row.standing} />
                <span class="quiet">{[row.policy, row.start && t.policies.days(atWall(row.start, true), ''), ...describeDue(row, offices)].filter(Boolean).join(' · ')}</span>
                {#if viewpoint.day && row.adopted_later}<span class="quiet">{t.reading.adoptedLater(atWall(row.adopted_later, true))}</span>{/if}
                {#each notesOf(row) as note (note)}<span class="quiet">{note}</span>{/each}
                <button type="button" class="worst" data-stage={worst.stage} onclick={() => openAllOffices(row)}>{describeWorst(worst)}</button>
              </th>
              {#each offices as column, place (column.office)}
                {const [stage] = $derived(stagesOf(row.progress[column.office]))}
                {const words = $derived(describeProgress(row, column.office))}
                <!-- An office whose standing differs from the row's needs attention, unless it is exempt. -->
                {const needsNoAttention = $derived(isWell(stage) && (stage === 'exempt' || row.progress[column.office]?.standing === row.standing))}
                {const isSymbol = $derived(isDense || needsNoAttention)}
                <td>
                  <button
                    type="button"
                    data-stage={stage}
                    class={{ symbol: isSymbol }}
                    tabindex={place === 0 ? 0 : -1}
                    title="{column.name}: {words.join(', ')}"
                    onkeydown={walk}
                    onclick={() => (opened = { policy: row.policy, offices: [column] })}
                    >{#if isSymbol}<span class="hidden">{words.join(', ')}</span>{:else}{words[0]} <span class="quiet">{words.slice(1).filter((word) => !RECEIPTS.includes(word)).join(', ')}</span>{/if}</button>
                </td>
              {/each}
            </tr>
          {/each}
        </tbody>
      </table>
    </div>
  {/snippet}
</Pager>
{#if opened && openedRow}<Evidence row={openedRow} offices={opened.offices} {viewpoint} close={() => (opened = null)} />{/if}
