<!-- Shows how one sheet of an import is read, and lets the user correct that. -->
<script lang="ts">
  import type { ImportColumn, ImportSheet } from '../lib/answers';
  import { t } from './texts';

  interface Props {
    sheet: ImportSheet;
    disabled: boolean;
    oncolumn: (column: string, meaning: string) => void;
    onsheet: (isRead: boolean) => void;
  }
  let { sheet, disabled, oncolumn, onsheet }: Props = $props();
  const id = $props.id();
  const fields = $derived([...new Set(sheet.preview.flatMap((row) => Object.keys(row)))]);
  const orders = { mdy: t.importing.monthFirst, dmy: t.importing.dayFirst, ymd: t.importing.yearFirst };
  const label = (meaning: string) => (t.importing.meanings as Record<string, string>)[meaning] ?? meaning;
  /** A letter would select that column on every sheet, so it is used only for a repeated name. */
  const key = (column: ImportColumn) => (sheet.columns.filter(({ name }) => name === column.name).length > 1 ? column.letter : column.name);
</script>

<fieldset class="setup" {disabled}>
  <legend>{sheet.name || t.importing.columns}</legend>
  {#if sheet.name}
    <label><input type="checkbox" checked={!sheet.skipped} disabled={sheet.columns.length === 0} onchange={({ currentTarget }) => onsheet(currentTarget.checked)} /> {t.importing.readSheet}</label>
  {/if}
  {#each sheet.columns as column (column.letter)}
    <label for="{id}-{column.letter}">{column.letter}: {column.name} {column.hidden ? t.importing.hidden : ''}</label>
    <select id="{id}-{column.letter}" value={sheet.undecided_columns.includes(column.name) ? '' : column.meaning} disabled={column.hidden} onchange={({ currentTarget }) => oncolumn(key(column), currentTarget.value)}>
      {#if sheet.undecided_columns.includes(column.name)}<option value="" disabled>{t.importing.noOwner}</option>{/if}
      {#each sheet.meanings as meaning (meaning)}<option value={meaning}>{label(meaning)}</option>{/each}
    </select>
  {/each}
  <p class="quiet">{[sheet.date_order && orders[sheet.date_order], sheet.time_zone].filter(Boolean).join(' · ')}</p>
</fieldset>
{#if fields.length > 0}
  <!-- svelte-ignore a11y_no_noninteractive_tabindex -->
  <div style:overflow-x="auto" tabindex="0" role="group" aria-labelledby="{id}-rows">
    <table>
      <caption id="{id}-rows">{t.importing.firstRows}</caption>
      <thead><tr>{#each fields as field (field)}<th scope="col">{label(field)}</th>{/each}</tr></thead>
      <tbody>
        {#each sheet.preview as row, index (index)}
          <tr>{#each fields as field (field)}<td>{row[field]}</td>{/each}</tr>
        {/each}
      </tbody>
    </table>
  </div>
{/if}
