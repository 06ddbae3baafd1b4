<!-- Records this office's sign-off. If one is outstanding, it also shows what the office has to implement. -->
<script lang="ts">
  import { untrack } from 'svelte';
  import { post } from '../lib/api';
  import { confirm } from '../lib/confirm.svelte';
  import { directory } from '../lib/directory.svelte';
  import type { Read } from '../lib/read.svelte';
  import { route } from '../lib/route.svelte';
  import { t } from '../lib/texts';
  import { atWall, isDay } from '../lib/time';
  import { typed } from '../lib/typed.svelte';
  import type { Policy, PolicyReport } from '../lib/types';
  import { adoptedOf } from './amendments';
  import Changes from './Changes.svelte';
  import { requestName } from './differences';
  import { latestSignOff, numberedOf, owedBy, ownDuties } from './progress';
  import { attempt, pathOf, warn } from './requests';

  /** `request` is the one that the user chose. `isFresh` is false while the policy comes from the browser's cache. */
  let { policy, report, request, isFresh }: { policy: Policy; report: Read<PolicyReport | undefined>; request?: string | undefined; isFresh: boolean } = $props();
  const id = $props.id();

  const own = $derived(ownDuties(report.value));
  const owed = $derived(owedBy(own));
  const next = $derived(owed.find((duty) => duty.request === request) ?? owed[0]);
  const explanation = $derived(isDay(next?.request) ? t.timeline.signAmendment(atWall(next.request, true)) : t.signOff.explanation);
  /** The version that the office signed before this request was opened again. */
  const signed = $derived(numberedOf(report.value).find(({ version, current }) => !current && version === latestSignOff(own)?.version)?.number);
  const shown = $derived(adoptedOf(policy) ?? policy);
  const note = typed(`sign-off/${untrack(() => policy.uid)}`, '');
  let isBusy = $state(false);

  async function signOff(event: SubmitEvent) {
    event.preventDefault();
    // The version on the screen, even if another is approved before the request is sent.
    const body = { version: shown.version, note: note.now, requests: next && directory.hasLevel3 ? [next.request] : undefined };
    const [title, path, read] = [report.value?.compliance?.title ?? policy.title, `${pathOf(policy)}/sign-off`, report];
    if (!(await confirm({ title, text: explanation, action: t.signOff.signOff }))) return;
    const record = async () => (await post<{ warnings?: string[] }>(path, body)).warnings?.forEach((text) => warn(text.charAt(0).toUpperCase() + text.slice(1)));
    isBusy = true;
    if (await attempt(record, t.signOff.signed(title))) note.now = '';
    document.getElementById('sign-offs')?.focus();
    await read.fresh();
    isBusy = false;
  }
</script>

{#snippet form()}
  <form class="sign-off" onsubmit={signOff}>
    <p class="quiet">{explanation} {policy.changed ? t.signOff.notThePending : ''}</p>
    <textarea rows="1" aria-label={t.signOff.note} placeholder={t.signOff.note} bind:value={note.now} readonly={isBusy}></textarea>
    <button class:primary={next} disabled={isBusy || !isFresh}>{t.signOff.signOff}</button>
  </form>
{/snippet}

{#if next}
  <section class="review task screen" aria-labelledby={id}>
    <header>
      <h2 {id}>{t.review.signBy(atWall(next.due, true))} {#if next.state === 'overdue'}<span class="badge bad">{t.signOff.overdue}</span>{/if}</h2>
      {#if owed.length > 1}
        <select aria-label={t.signOff.request} bind:value={() => next.request, (value) => route.replace('policies', route.parts[1]!, 'sign-off', value)}>
          {#each owed as { request: value } (value)}<option {value}>{requestName(value)}</option>{/each}
        </select>
      {:else}<span class="quiet">{requestName(next.request)}</span>{/if}
    </header>
    {#if isDay(next.request) || signed}
      {#key `${next.request} ${shown.version}`}
        <!-- svelte-ignore a11y_no_noninteractive_tabindex -->
        <div class="excerpt" role="group" aria-label={isDay(next.request) ? t.reading.whatChanged : t.reading.since(signed!)} tabindex="0">
          <Changes {policy} query={isDay(next.request) ? { amendment: next.request } : { from: signed, to: 'adopted' }} shows={({ kind, field }) => kind === 'term' && field !== 'fasti:implement_by'} />
        </div>
      {/key}
    {/if}
    {@render form()}
  </section>
{:else}{@render form()}{/if}
