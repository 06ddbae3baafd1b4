<!-- Records this office's sign-off. If one is outstanding, it also shows what the office has to implement. -->
<script lang="ts">
  import { untrack } from 'svelte';
  import type { Duty, Effect } from '../lib/answers';
  import { post } from '../lib/api';
  import type { Read } from '../lib/read.svelte';
  import { route } from '../lib/route.svelte';
  import { t } from './texts';
  import { atWall, dayAfter, isDay } from '../lib/time';
  import { typed } from '../lib/typed.svelte';
  import type { Policy, PolicyReport } from '../lib/types';
  import { adoptedOf, amendmentsOf, contentOn } from './amendments';
  import Changes from './Changes.svelte';
  import { differencesOfEvents, requestName, type Difference } from './differences';
  import Differences from './Differences.svelte';
  import { atDue } from './midnight';
  import { latestSignOff, numberedOf, owedBy, ownDuties } from './progress';
  import { attempt, pathOf, warn } from './requests';

  /** `duty` is the open request that the user chose. `isFresh` is false while the policy comes from the browser's cache. */
  let { policy, report, duty, isFresh }: { policy: Policy; report: Read<PolicyReport | undefined>; duty?: Duty; isFresh: boolean } = $props();
  const id = $props.id();

  const own = $derived(ownDuties(report.value));
  const owed = $derived(owedBy(own));
  const explanation = $derived(isDay(duty?.request) ? t.timeline.signAmendment(atWall(duty.request, true)) : t.signOff.explanation);
  /** The version that the office signed before this request was opened again. */
  const signed = $derived(numberedOf(report.value).find(({ version, current }) => !current && version === latestSignOff(own)?.version)?.number);
  const shown = $derived(adoptedOf(policy) ?? policy);
  const note = typed(`sign-off/${untrack(() => policy.uid)}`, '');
  let isBusy = $state(false);

  const today = $derived(policy.terms?.on ?? '');
  /** The latest amendment that has taken effect since the request's own terms did. */
  const amendedOn = $derived.by(() => {
    const requested = isDay(duty?.request) ? duty.request : '';
    return amendmentsOf(shown.content).map(([day]) => day).filter((day) => requested < day && day <= today).at(-1);
  });

  /** If the amendment raised a limit from 50 to 75, and a later one to 90, the office has to go from 50 to 90. */
  function changesUntilToday(amendment: string): Difference[] {
    const before = contentOn(shown.content, dayAfter(amendment, -1));
    return differencesOfEvents(before, contentOn(shown.content, today)).filter(({ key }) => key !== 'due');
  }

  function isToImplement({ kind, field, until }: Effect): boolean {
    const isOver = (until ?? today) < today;
    return kind === 'term' && field !== 'fasti:implement_by' && !isOver;
  }

  async function signOff(event: SubmitEvent) {
    event.preventDefault();
    // The version on the screen, even if another is approved before the request is sent.
    const body = { version: shown.version, note: note.now, requests: duty ? [duty.request] : undefined };
    const [title, path, read] = [report.value?.compliance?.title ?? policy.title, `${pathOf(policy)}/sign-off`, report];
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
    <p class="quiet">{amendedOn ? t.signOff.explanation : explanation} {policy.changed ? t.signOff.notThePending : ''}</p>
    <textarea rows="1" aria-label={t.signOff.note} placeholder={t.signOff.note} bind:value={note.now} readonly={isBusy}></textarea>
    <button class={{ primary: duty }} disabled={isBusy || !isFresh}>{t.signOff.signOff}</button>
  </form>
{/snippet}

{#if duty}
  <section class="review task screen" aria-labelledby={id}>
    <header>
      <h2 {id}>{t.review.signBy(atDue(duty.due))} {#if duty.state === 'overdue'}<span class="badge bad">{t.signOff.overdue}</span>{/if}</h2>
      {#if owed.length > 1}
        <select aria-label={t.signOff.request} bind:value={() => duty.request, (value) => route.replace('policies', route.parts[1]!, 'sign-off', value)}>
          {#each owed as { request: value } (value)}<option {value}>{requestName(value)}</option>{/each}
        </select>
      {:else if !amendedOn}<span class="quiet">{requestName(duty.request)}</span>{/if}
    </header>
    {#if amendedOn}<p>{t.signOff.asAmended(atWall(amendedOn, true))}</p>{/if}
    {#if isDay(duty.request) || signed}
      {#key `${duty.request} ${shown.version}`}
        <!-- svelte-ignore a11y_no_noninteractive_tabindex -->
        <div class="excerpt" role="group" aria-label={isDay(duty.request) ? t.reading.whatChanged : t.reading.since(signed!)} tabindex="0">
          {#if isDay(duty.request) && amendedOn}
            <Differences changes={changesUntilToday(duty.request)} />
          {:else}
            <Changes {policy} query={isDay(duty.request) ? { amendment: duty.request } : { from: signed, to: 'adopted' }} shows={isToImplement} />
          {/if}
        </div>
      {/key}
    {/if}
    {@render form()}
  </section>
{:else}{@render form()}{/if}
