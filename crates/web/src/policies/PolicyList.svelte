<!-- The sortable list of policies, with each one's next date. -->
<script lang="ts">
  import type { OverviewOffice } from '../lib/answers';
  import { hasAllWords } from '../lib/matches';
  import { t } from './texts';
  import { atWall } from '../lib/time';
  import FoundPassage from './FoundPassage.svelte';
  import { COLUMNS, order, sortBy, type Column, type Listed } from './list.svelte';
  import { linkOf, type Row, type Viewpoint } from './overview.svelte';
  import Pager from './Pager.svelte';
  import PolicyState from './PolicyState.svelte';
  import { describeOffices, matches, notesOf, standingOf } from './progress';
  import { standingWord } from './status';

  interface Props {
    listed: Listed[];
    viewpoint: Viewpoint;
    /** The office whose standings are listed. Empty for the whole network. */
    reader: string;
    /** The offices that pass the filter. */
    offices: OverviewOffice[];
    words: string;
  }
  let { listed, viewpoint, reader, offices, words }: Props = $props();

  const direction = $derived(order.isDescending ? 'descending' : 'ascending');
  let pager = $state<{ rewind: () => void }>();

  const namesWhere = (test: (office: string) => boolean) => offices.filter(({ office }) => test(office)).map(({ name }) => name);

  /** Where a policy for other offices applies, such as "In force: New York". */
  function describeElsewhere(row: Row): string {
    const names = namesWhere((office) => standingOf(row, office) === row.standing);
    if (row.standing === 'not_applicable' || names.length === 0) return '';
    return `${standingWord(row.standing, row.stage)}: ${describeOffices(names, offices.length)}`;
  }

  /** Names the overdue offices, unless the reader's is one. */
  function describeOverdue(row: Row): string {
    if (matches(row, 'overdue', reader)) return t.overview.signOffOverdue;
    const names = namesWhere((office) => matches(row, 'overdue', office));
    return names.length === 0 ? '' : `${t.overview.signOffOverdue}: ${describeOffices(names, offices.length)}`;
  }

  function sort(column: Column): void {
    sortBy(column);
    pager?.rewind();
  }
</script>

<Pager items={listed} bind:this={pager}>
  {#snippet children(page)}
    <table class="policy-list" aria-label={t.policies.title}>
      <thead>
        <tr>
          {#each Object.keys(COLUMNS) as Column[] as column (column)}
            <th scope="col" data-column={column} aria-sort={column === order.column ? direction : undefined}>
              <button type="button" class="plain" onclick={() => sort(column)}>{COLUMNS[column]}</button>
            </th>
          {/each}
        </tr>
      </thead>
      <tbody>
        {#each page as { row, standing, next }, index (`${index} ${row.policy}`)}
          {const isFoundInText = $derived(!hasAllWords(`${row.policy} ${row.title}`, words))}
          {const link = $derived(linkOf(row, viewpoint, isFoundInText ? words : ''))}
          {const overdue = $derived(describeOverdue(row))}
          <tr>
            <td data-column="number">{row.policy}</td>
            <th scope="row">
              <a href={link}>{row.title}</a>
              {#if isFoundInText}<FoundPassage policy={row.policy} {viewpoint} {words} {link} />{/if}
              {#if viewpoint.day && row.adopted_later}<p class="quiet row-note">{t.reading.adoptedLater(atWall(row.adopted_later, true))}</p>{/if}
              {#each notesOf(row) as note (note)}<p class="quiet row-note">{note}</p>{/each}
            </th>
            <td data-column="status">
              <PolicyState policy={row} {standing} />
              {#if standing === 'not_applicable'}<span class="quiet">{describeElsewhere(row)}</span>{/if}
              {#if overdue}<span class="badge bad">{overdue}</span>{/if}
            </td>
            <td data-column="start">{row.start ? atWall(row.start, true) : ''}</td>
            <td data-column="next">{#if next}<time datetime={next.date}>{atWall(next.date, true)}</time> <span class="quiet">{next.name}</span>{/if}</td>
          </tr>
        {/each}
      </tbody>
    </table>
  {/snippet}
</Pager>
