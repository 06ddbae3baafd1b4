<!-- Shows the offices' sign-off duties, and records or retracts this office's sign-off. -->
<script lang="ts">
  import { untrack } from 'svelte';
  import type { DutyState, OfficeDuties, Policy } from '../lib/answers';
  import { post, segment } from '../lib/api';
  import { confirm } from '../lib/confirm.svelte';
  import { directory } from '../lib/directory.svelte';
  import type { Read } from '../lib/read.svelte';
  import { href, route } from '../lib/route.svelte';
  import { login } from '../lib/session.svelte';
  import { t } from '../lib/texts';
  import { atMoment, atWall, isDay } from '../lib/time';
  import { typed } from '../lib/typed.svelte';
  import type { PolicyReport } from '../lib/types';
  import { signer } from '../views/said';
  import { adoptedOf } from './amendments';
  import { send } from './requests';
  import { amendmentChanges } from './differences';
  import Differences from './Differences.svelte';
  import Duties from './Duties.svelte';
  import { requestsOf } from './progress';
  import { attempt } from './requests';

  /** `request` is the one that the address names. `isFresh` is false while the policy comes from the browser's cache. */
  let { policy, report, request, isFresh }: { policy: Policy; report: Read<PolicyReport | undefined>; request: string | undefined; isFresh: boolean } = $props();
  const id = $props.id();

  const has = (office: OfficeDuties, ...states: DutyState[]) => office.duties.some(({ state }) => states.includes(state));
  const latestOf = (office?: OfficeDuties) => office?.sign_offs.filter(({ retracted }) => !retracted).at(-1);

  const compliance = $derived(report.value?.compliance);
  const offices = $derived(compliance?.offices ?? []);
  const auditors = $derived(report.value?.versions?.flatMap((version) => version.offices).filter(({ auditor }) => auditor).map(({ office }) => office) ?? []);
  const expected = $derived(offices.filter((office) => (office.standing !== 'not_applicable' || has(office, 'open', 'overdue')) && !auditors.includes(office.office)));
  const done = $derived(expected.filter((office) => latestOf(office) && !has(office, 'open', 'overdue', 'missed')));
  const requests = $derived(requestsOf(compliance));
  const own = $derived(offices.find(({ office }) => office === login.now?.office));
  const latest = $derived(latestOf(own));
  const owed = $derived(own?.duties.filter(({ state }) => state === 'open' || state === 'overdue').map((duty) => duty.request) ?? []);
  /** The choice outlasts browsing other days. */
  let chosen = $state<string>();
  $effect.pre(() => {
    if (request) chosen = request;
  });
  const next = $derived(owed.find((other) => other === chosen) ?? owed[0]);
  const explanation = $derived(isDay(next) ? t.timeline.signAmendment(atWall(next, true)) : t.signOff.explanation);
  const shown = $derived(adoptedOf(policy) ?? policy);
  /** After a rejection, the working copy can have another digest for the same wording. */
  const wording = $derived((report.value?.versions?.find(({ current }) => current) ?? shown).version);
  const title = $derived(compliance?.title ?? policy.title);
  const note = typed(`sign-off/${untrack(() => policy.uid)}`, '');
  const path = `/v1/policies/${segment(untrack(() => policy.uid))}/sign-off`;
  let isBusy = $state(false);
  let heading = $state<HTMLElement>();

  async function record(action: string, text: string, act: () => Promise<unknown>, done: string) {
    if (!(await confirm({ title, text, action }))) return;
    isBusy = true;
    if (await attempt(act, done)) note.now = '';
    heading?.focus();
    await report.fresh();
    isBusy = false;
  }

  function signOff(event: SubmitEvent) {
    event.preventDefault();
    // The version on the screen, even if another is approved before the request is sent.
    const body = { version: shown.version, note: note.now, requests: next && directory.hasLevel3 ? [next] : undefined };
    void record(t.signOff.signOff, explanation, () => send(path, body), t.signOff.signed(title));
  }

  const nameOf = (request: string) => (isDay(request) ? t.timeline.amendment(atWall(request, true)) : t.timeline.original);
  const retract = () => record(t.timeline.retract, [...latest!.requests.map(nameOf), t.authoring.retractsSignOff].join('. '), () => post(`${path}/retract`, {}), t.timeline.retracted(title));
</script>

{#if (compliance && compliance.standing !== 'draft') || report.problem}
  <section class="card" aria-labelledby={id}>
    <h2 {id} tabindex="-1" bind:this={heading}>{t.signOff.title}</h2>
    {#if report.problem}<p class="problem" role="alert">{report.problem}</p>{/if}
    {#if compliance}
      {#each requests.length > 1 ? requests : [] as counted (counted)}
        {@const duties = expected.flatMap((office) => office.duties).filter((duty) => duty.request === counted)}
        <p class="total">{nameOf(counted)} · {t.signOff.total(duties.filter(({ signed }) => signed).length, duties.length)}</p>
      {:else}
        <p>{t.signOff.total(done.length, expected.length)}</p>
      {/each}
      {#each ['overdue', 'missed', 'late'] as const as state (state)}
        {@const names = offices.filter((office) => has(office, state)).map(({ name }) => name)}
        {#if names.length > 0}<p><span class="badge {state === 'late' ? 'warning' : 'bad'}">{t.timeline.duties[state]}</span> {names.join(', ')}</p>{/if}
      {/each}
      {#if own?.duties.length}<h3>{own.name}</h3><Duties duties={own.duties} />{/if}
      {#if latest}
        <p>✓ {t.signOff.signedBy(signer(latest.by), atMoment(latest.by.time))}</p>
        {#if latest.note}<blockquote>{latest.note}</blockquote>{/if}
        {#if latest.version !== wording}<p class="quiet">{t.timeline.earlierWording}</p>{/if}
        {#if directory.hasLevel3 && login.mayEdit}
          <p><button type="button" class="small" disabled={isBusy} onclick={retract}>{t.timeline.retract}</button> <span class="quiet">{latest.requests.map(nameOf).join(', ')}</span></p>
        {/if}
      {/if}
      {#if (next || !latest) && policy.may?.includes('sign-off')}
        <form class="policy-form" onsubmit={signOff}>
          {#if next && (own?.duties.length ?? 0) > 1}
            <label for="{id}-request">{t.signOff.request}</label>
            <select id="{id}-request" bind:value={() => next, (value) => route.replace('policies', route.parts[1]!, 'sign-off', value)}>
              {#each owed as value (value)}<option {value}>{nameOf(value)}</option>{/each}
            </select>
          {/if}
          <p class="quiet">{explanation} {policy.changed ? t.signOff.notThePending : ''}</p>
          {#if isDay(next)}
            <details><summary>{t.reading.whatChanged}</summary><Differences changes={amendmentChanges(shown.content, next)} /></details>
          {/if}
          <label for="{id}-note">{t.signOff.note}</label>
          <textarea id="{id}-note" rows="2" bind:value={note.now} readonly={isBusy}></textarea>
          <button disabled={isBusy || !isFresh}>{t.signOff.signOff}</button>
        </form>
      {:else if policy.terms?.standing === 'not_applicable'}
        <p class="quiet">{t.signOff.notHere}</p>
      {/if}
      <p><a href={href('report', 'now', policy.policy)}>{t.signOff.report}</a></p>
    {/if}
  </section>
{/if}
