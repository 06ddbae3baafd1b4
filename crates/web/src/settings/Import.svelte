<!-- Imports events or policies from a file, after a preview of the result. -->
<script lang="ts">
  import type { ImportMessage, ImportResult, UserList } from '../lib/answers';
  import { ask, confirmed, Problem, withQuery } from '../lib/api';
  import { directory } from '../lib/directory.svelte';
  import { reading } from '../lib/read.svelte';
  import ReasonField from '../lib/ReasonField.svelte';
  import { href } from '../lib/route.svelte';
  import { login } from '../lib/session.svelte';
  import { confirmEffects, Declined, worded } from '../lib/surprises';
  import { t } from './texts';
  import { explainImport, importAdvice } from './advice';
  import ImportSheet from './ImportSheet.svelte';

  const id = $props.id();
  /** The node's limit. */
  const BYTES_MAX = 8 << 20;
  const IMPORT_MS = 600_000;
  const MESSAGES_MAX = 100;

  /** No user's name has a colon. */
  const WHOLE_OFFICE = ':office';

  const users = reading(() => login.isOperator && '/v1/users', (list: UserList) => list.users, () => false);
  let file = $state.raw<File | null>(null);
  const options = $state({ subject: 'events' as 'events' | 'policies', calendar: '', owner: '', dateOrder: '', overwrites: false });
  const noChoices = () => ({ columns: {} as Record<string, string>, sheets: {} as Record<string, boolean>, includesHidden: false, moves: false, cancels: false, changedIds: '', amends: false, idPrefix: '', headerRow: null as number | null, statuses: {} as Record<string, string>, isSameList: false });
  let choices = $state(noChoices());
  let importReason = $state<string>();
  let listName = $state('');
  /** Outlives a preview, so that a control keeps the focus while the next one loads. */
  let sheets = $state.raw<ImportResult['sheets']>([]);
  let preview = $state.raw<ImportResult | null>(null);
  let imported = $state.raw<ImportResult | null>(null);
  let problem = $state<string | null>(null);
  /** The last preview that a colleague's change has outdated. Setting it loads the next one. */
  let outdated = $state.raw<ImportResult | null>(null);
  let isImporting = $state(false);
  let isDragging = $state(false);
  const result = $derived(imported ?? preview);
  /** The rare choices are offered once the preview has something that one of them may settle. */
  const hasDoubts = $derived(!!preview && [...preview.problems, ...preview.warnings, ...(preview.unconfirmed ?? [])].length > 0);
  const hasPolicyDoubts = $derived(hasDoubts && options.subject === 'policies');

  const statuses = $derived([...new Set([...Object.keys(choices.statuses), ...(preview?.sheets ?? []).flatMap((sheet) => sheet.undecided_statuses)])]);
  const statusNames = $derived(
    options.subject === 'events'
      ? { current: t.policies.statuses.confirmed, draft: t.policies.statuses.tentative, ended: t.policies.statuses.cancelled }
      : { current: t.timeline.standings.in_force, draft: t.timeline.standings.draft, ended: t.timeline.standings.ended },
  );

  /** The policies by standing, and the counts of changes that are not zero. */
  function counts({ standings = {}, into_force, out_of_force, pending, canceled, pending_cancellations }: ImportResult): [string, number][] {
    const names: Record<string, string> = t.timeline.standings;
    const totals = Object.entries(names).map(([standing, name]): [string, number] => [name, standings[standing] ?? 0]);
    const changes: [string, number][] = [[t.importing.intoForce, into_force], [t.importing.outOfForce, out_of_force], [t.importing.pending, pending], [t.importing.canceled, canceled], [t.importing.pendingCancellations, pending_cancellations]];
    return [...totals, ...changes].filter(([, count]) => count > 0);
  }

  /** Previews a file, or imports it if its `seen` preview still holds. */
  async function upload(source: File, signal: AbortSignal, seen?: ImportResult): Promise<ImportResult> {
    const isPreview = seen === undefined;
    const { subject, calendar, owner, dateOrder, overwrites } = options;
    const query = {
      preview: String(isPreview),
      source: listName || source.name,
      mapping: JSON.stringify({ columns: choices.columns, sheets: choices.sheets, id_prefix: choices.idPrefix || undefined, header_row: choices.headerRow ?? undefined, statuses: choices.statuses }),
      date_order: dateOrder,
      overwrite: String(overwrites),
      include_hidden: String(choices.includesHidden),
      cancel_missing: String(choices.cancels),
      changed_ids: choices.changedIds,
      amend: String(choices.amends),
      same_list: String(choices.isSameList),
      ...(subject === 'events' && { calendar, ...(owner === WHOLE_OFFICE ? { whole_office: 'true' } : { owner }), move: String(choices.moves) }),
      // A preview that read the reason would start again with every key.
      reason: subject === 'policies' && !isPreview ? importReason : undefined,
    };
    if (source.size > BYTES_MAX) throw new Error(t.importing.tooLarge);
    const path = withQuery(`/v1/import/${subject}`, query);
    const headers: Record<string, string> = seen ? { 'if-match': `"${seen.etag}"` } : {};
    return (await ask<ImportResult>('POST', seen?.unconfirmed?.length ? confirmed(path) : path, source, headers, signal)).body;
  }

  $effect(() => {
    if (!file) return;
    void outdated;
    [preview, imported, problem] = [null, null, null];
    const stop = new AbortController();
    upload(file, stop.signal).then((answer) => stop.signal.aborted || ([preview, sheets] = [answer, answer.sheets]), (error: unknown) => stop.signal.aborted || (problem = explainImport(error)));
    return () => stop.abort();
  });

  function choose(chosen: File | null | undefined) {
    if (chosen) [file, listName, choices, sheets, outdated] = [chosen, chosen.name, noChoices(), [], null];
  }

  /** Choices about an unchanged file count too, because its source remembers them. */
  function hasEffect({ created, changed, canceled, pending_cancellations, updated }: ImportResult): boolean {
    const hasChoices = options.owner !== '' || Object.keys({ ...choices.columns, ...choices.sheets }).length > 0;
    return created + changed + canceled + pending_cancellations > 0 || (updated > 0 && hasChoices);
  }

  /** Selecting one sheet deselects those that are not listed, so all are. */
  function selectSheet(name: string, isRead: boolean) {
    choices.sheets = { ...Object.fromEntries(sheets.map((sheet) => [sheet.name, !sheet.deselected])), ...choices.sheets, [name]: isRead };
  }

  function inOneLine(message: ImportMessage): string {
    const { cause, remedy } = importAdvice(message);
    return [message.item && `${message.item}:`, cause, remedy].filter(Boolean).join(' ');
  }

  async function confirm(seen: ImportResult) {
    [isImporting, problem] = [true, null];
    try {
      // The preview has found these effects, so the file need not be sent twice, and the question does not use up its time.
      const effects = (seen.unconfirmed ?? []).slice(0, MESSAGES_MAX).map((message) => worded(inOneLine(message), message.code ?? ''));
      if (effects.length > 0) await confirmEffects(effects);
      imported = await upload(file!, AbortSignal.timeout(IMPORT_MS), seen);
      [file, preview, outdated, importReason] = [null, null, null, ''];
    } catch (error) {
      if (error instanceof Problem && error.isStale) outdated = seen;
      else if (!(error instanceof Declined)) problem = explainImport(error);
    }
    isImporting = false;
  }

  /** The whole window takes a file, because a near miss would make the browser open it. */
  function drag(event: DragEvent) {
    if (!event.dataTransfer?.types.includes('Files')) return;
    event.preventDefault();
    isDragging = event.type === 'dragover';
    if (event.type === 'drop' && !isImporting) choose(event.dataTransfer.files[0]);
  }
</script>

<svelte:window ondragover={drag} ondragleave={drag} ondrop={drag} />

{#snippet messages(title: string, all: ImportMessage[], isOpen = false)}
  {#if all.length > 0}
    <details open={isOpen}>
      <summary>{title} ({all.length.toLocaleString()})</summary>
      <ul>
        {#each all.slice(0, MESSAGES_MAX) as message, index (index)}
          {const { source, line, item, advice } = $derived(message)}
          {const { cause, remedy } = $derived(importAdvice(message))}
          {const place = $derived([source, line > 0 && t.importing.line(line), item].filter(Boolean).join(' · '))}
          <li>
            {place && `${place}: `}<span lang="en">{cause}</span> {remedy}
            {#if advice?.column && !imported}<button type="button" class="small" onclick={() => (choices.columns[advice.column!] = 'auto')}>{t.remedies.forgetColumn}</button>{/if}
          </li>
        {/each}
        {#if all.length > MESSAGES_MAX}<li>{t.calendar.more(all.length - MESSAGES_MAX)}</li>{/if}
      </ul>
    </details>
  {/if}
{/snippet}

<h1>{t.menu.import}</h1>
<fieldset class="setup" disabled={isImporting}>
  <legend class="hidden">{t.menu.import}</legend>
  <label for="{id}-subject">{t.importing.subject}</label>
  <select id="{id}-subject" bind:value={options.subject} onchange={() => choose(file)}>
    <option value="events">{t.network.events}</option>
    <option value="policies">{t.policies.title}</option>
  </select>
  <label class={['drop', { over: isDragging }]}>
    <strong>{file?.name ?? t.importing.drop}</strong>
    <span class="quiet">{t.importing.formats[options.subject]}</span>
    <span class="button">{t.importing.choose}</span>
    <input type="file" class="hidden" accept=".ics,.ical,.csv,.tsv,.xlsx,.zip" onchange={({ currentTarget }) => (choose(currentTarget.files?.[0]), (currentTarget.value = ''))} />
  </label>
  {#if options.subject === 'events'}
    <label for="{id}-calendar">{t.importing.calendar}</label>
    <select id="{id}-calendar" bind:value={options.calendar}>
      <option value="">{t.importing.automatic}</option>
      {#each directory.calendars as calendar (calendar.id)}<option value={calendar.id}>{calendar.title}</option>{/each}
    </select>
    {#if options.calendar}<label><input type="checkbox" bind:checked={choices.moves} /> {t.importing.move}</label>{/if}
    {#if !login.isUser || users.value?.length}
      <label for="{id}-owner">{t.importing.owner}</label>
      <select id="{id}-owner" bind:value={options.owner}>
        <option value="">{login.isUser ? login.now?.name : t.importing.noOwner}</option>
        {#if !login.isUser}<option value={WHOLE_OFFICE}>{t.importing.wholeOffice}</option>{/if}
        {#each (users.value ?? []).filter(({ name }) => name !== login.now?.name) as { name } (name)}<option value={name}>{name}</option>{/each}
      </select>
    {/if}
  {:else}
    <p><a href="/v1/export/policies" download="fasti-policies.xlsx">{t.importing.workbook}</a></p>
  {/if}
  <label><input type="checkbox" bind:checked={options.overwrites} /> {t.importing.overwrite}</label>
  {#if file}
    <label for="{id}-source">{t.importing.source}</label>
    <input id="{id}-source" value={listName} onchange={({ currentTarget }) => (listName = currentTarget.value)} />
    <label><input type="checkbox" bind:checked={choices.cancels} /> {t.importing.cancelMissing}</label>
  {/if}
  {#if file && /\.xlsx$/i.test(file.name)}
    <label><input type="checkbox" bind:checked={choices.includesHidden} /> {t.importing.includeHidden}</label>
  {/if}
  {#if choices.isSameList || hasDoubts}
    <label><input type="checkbox" bind:checked={choices.isSameList} /> {t.importing.sameList}</label>
  {/if}
  {#if choices.amends || hasPolicyDoubts}
    <label><input type="checkbox" bind:checked={choices.amends} /> {t.importing.amend}</label>
  {/if}
  {#if choices.idPrefix || hasPolicyDoubts}
    <label for="{id}-prefix">{t.importing.idPrefix}</label>
    <input id="{id}-prefix" value={choices.idPrefix} onchange={({ currentTarget }) => (choices.idPrefix = currentTarget.value)} />
  {/if}
  {#if choices.changedIds || hasDoubts}
    <label for="{id}-ids">{t.importing.changedIds}</label>
    <select id="{id}-ids" bind:value={choices.changedIds}>
      <option value="">{t.importing.meanings.skip}</option>
      <option value="keep">{t.importing.keepIds}</option>
      <option value="new">{t.importing.newIds}</option>
    </select>
  {/if}
  {#if file && !/\.(ics|ical|zip)$/i.test(file.name)}
    <label for="{id}-header">{t.review.headerRow}</label>
    <input id="{id}-header" type="number" min="0" placeholder={t.importing.automatic} value={choices.headerRow} onchange={({ currentTarget: { value } }) => (choices.headerRow = /^\d+$/.test(value) ? Number(value) : null)} />
    {#each statuses as status, index (status)}
      <label for="{id}-status-{index}">{t.importing.meanings.status}: {status}</label>
      <select id="{id}-status-{index}" value={choices.statuses[status] ?? ''} onchange={({ currentTarget }) => (choices.statuses[status] = currentTarget.value)}>
        <option value="" disabled>{t.importing.noOwner}</option>
        {#each Object.entries({ ...statusNames, skip: t.importing.meanings.skip }) as [value, name] (value)}<option {value}>{name}</option>{/each}
      </select>
    {/each}
    <label for="{id}-order">{t.importing.dateOrder}</label>
    <select id="{id}-order" bind:value={options.dateOrder}>
      <option value="">{t.importing.automatic}</option>
      <option value="mdy">{t.importing.monthFirst}</option>
      <option value="dmy">{t.importing.dayFirst}</option>
      <option value="ymd">{t.importing.yearFirst}</option>
    </select>
  {/if}
</fieldset>
{#each sheets as sheet (sheet.name)}
  <ImportSheet {sheet} disabled={isImporting || !file} oncolumn={(column, meaning) => (choices.columns[column] = meaning)} onsheet={(isRead) => selectSheet(sheet.name, isRead)} />
{/each}
{#if problem || outdated}<p class="problem" role="alert">{problem ?? t.importing.outdated}</p>{/if}
<div role="status">
  {#if result}
    <section class="card" aria-labelledby="{id}-result">
      <h2 id="{id}-result">{!imported ? t.importing.preview : imported.stopped ? t.importing.stopped : t.importing.done}</h2>
      {#if result.stopped}<p class="problem">{t.importing.line(result.stopped.line)}: {result.stopped.problem.detail}</p>{/if}
      {#if result.continues}<p>{t.importing.continues(result.continues.source)} {result.continues.by_content ? t.importing.byContent : ''}</p>{/if}
      <dl class="facts">
        {#each [[t.importing.created, result.created], [t.importing.changed, result.changed], [t.importing.unchanged, result.updated - result.changed], [t.importing.skipped, result.skipped], [t.importing.errors, result.problems.length]] as const as [name, count] (name)}
          <div><dt>{name}</dt><dd>{count.toLocaleString()}</dd></div>
        {/each}
        {#each counts(result) as [name, count], index (index)}
          <div><dt>{name}</dt><dd>{count.toLocaleString()}</dd></div>
        {/each}
      </dl>
      {@render messages(t.importing.errors, result.problems, true)}
      {@render messages(t.importing.warnings, [...(result.unconfirmed ?? []), ...result.warnings], sheets.length > 0 || options.subject === 'policies')}
      {@render messages(t.importing.changed, result.changes)}
      {@render messages(t.importing.missing, result.missing, true)}
      {#if imported}
        <p><a href={href(options.subject === 'events' ? 'calendar' : 'policies')}>{options.subject === 'events' ? t.start.go : t.policies.all}</a></p>
      {:else}
        {#if options.subject === 'policies'}<ReasonField bind:reason={importReason} />{/if}
        <p class="quiet">{t.importing.shared}</p>
        <button type="button" class="primary" disabled={isImporting || !hasEffect(result)} onclick={() => confirm(result)}>{isImporting ? t.importing.running : t.importing.confirm}</button>
      {/if}
    </section>
  {:else if file && !problem}
    <p>{t.importing.reading}</p>
  {/if}
</div>
