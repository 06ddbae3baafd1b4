<!-- The sortable list of policies, with each one's next date. -->
<script lang="ts">
  import { hasAllWords } from '../lib/matches';
  import { t } from './texts';
  import { atWall } from '../lib/time';
  import FoundPassage from './FoundPassage.svelte';
  import { COLUMNS, order, sortBy, type Column, type Listed } from './list.svelte';
  import { linkOf, type Viewpoint } from './overview.svelte';
  import Pager from './Pager.svelte';
  import PolicyState from './PolicyState.svelte';
  import { matches } from './progress';

  /** `office` and `words` are the filters, and can be empty. */
  let { listed, viewpoint, office, words }: { listed: Listed[]; viewpoint: Viewpoint; office: string; words: string } = $props();

  const direction = $derived(order.isDescending ? 'descending' : 'ascending');
  let pager = $state<{ rewind: () => void }>();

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
          {@const isFoundInText = !hasAllWords(`${row.policy} ${row.title}`, words)}
          {@const link = linkOf(row, viewpoint, isFoundInText ? words : '')}
          <tr>
            <td data-column="number">{row.policy}</td>
            <th scope="row">
              <a href={link}>{row.title}</a>
              {#if isFoundInText}<FoundPassage policy={row.policy} {viewpoint} {words} {link} />{/if}
              {#if viewpoint.day && row.adopted_later}<p class="quiet adopted-later">{t.reading.adoptedLater(atWall(row.adopted_later, true))}</p>{/if}
            </th>
            <td data-column="status">
              <PolicyState policy={row} {standing} />
              {#if matches(row, 'overdue', office)}<span class="badge bad">{t.overview.signOffOverdue}</span>{/if}
            </td>
            <td data-column="start">{row.start ? atWall(row.start, true) : ''}</td>
            <td data-column="next">{#if next}<time datetime={next.date}>{atWall(next.date, true)}</time> <span class="quiet">{next.name}</span>{/if}</td>
          </tr>
        {/each}
      </tbody>
    </table>
  {/snippet}
</Pager>
