<!-- Shows the offices' sign-off duties, and retracts this office's sign-off. An outstanding sign-off has its own address. -->
<script lang="ts">
  import type { DutyState, OfficeDuties, Policy } from '../lib/answers';
  import { ask } from '../lib/api';
  import { confirm } from '../lib/confirm.svelte';
  import type { Read } from '../lib/read.svelte';
  import { href } from '../lib/route.svelte';
  import { login } from '../lib/session.svelte';
  import { t } from './texts';
  import { atMoment } from '../lib/time';
  import type { PolicyReport } from '../lib/types';
  import { signer } from '../views/said';
  import { adoptedOf } from './amendments';
  import { requestName } from './differences';
  import Duties from './Duties.svelte';
  import { latestSignOff, owedBy, ownDuties, requestsOf, standingSignOff } from './progress';
  import { attempt, pathOf } from './requests';
  import SignOffForm from './SignOffForm.svelte';

  interface Props {
    policy: Policy;
    report: Read<PolicyReport | undefined>;
    /** False while the policy comes from the browser's cache. */
    isFresh: boolean;
    /** Whether the page shows today's terms, which a sign-off without a request covers. */
    showsToday: boolean;
  }
  let { policy, report, isFresh, showsToday }: Props = $props();
  const id = 'sign-offs';

  const has = (office: OfficeDuties, ...states: DutyState[]) => office.duties.some(({ state }) => states.includes(state));

  const compliance = $derived(report.value?.compliance);
  const offices = $derived(compliance?.offices ?? []);
  const auditors = $derived(report.value?.versions?.flatMap((version) => version.offices).filter(({ auditor }) => auditor).map(({ office }) => office) ?? []);
  const expected = $derived(offices.filter((office) => (office.standing !== 'not_applicable' || has(office, 'open', 'overdue')) && !auditors.includes(office.office)));
  const done = $derived(expected.filter(standingSignOff));
  const requests = $derived(requestsOf(compliance));
  const own = $derived(ownDuties(report.value));
  const latest = $derived(latestSignOff(own));
  const owes = $derived(owedBy(own).length > 0);
  /** After a rejection, the working copy can have another digest for the same wording. */
  const wording = $derived((report.value?.versions?.find(({ current }) => current) ?? adoptedOf(policy) ?? policy).version);
  let isBusy = $state(false);
  let heading = $state<HTMLElement>();

  async function retract() {
    const [title, path] = [compliance?.title ?? policy.title, `${pathOf(policy)}/sign-off/retract`];
    const seen = { 'if-match': `"${latest!.by.entry}"` };
    if (!(await confirm({ title, text: [...latest!.requests.map(requestName), t.authoring.retractsSignOff].join('. '), action: t.timeline.retract }))) return;
    isBusy = true;
    await attempt(() => ask('POST', path, {}, seen), t.timeline.retracted(title));
    heading?.focus();
    await report.fresh();
    isBusy = false;
  }
</script>

{#if (compliance && compliance.standing !== 'draft') || report.problem}
  <section aria-labelledby={id}>
    <h2 {id} tabindex="-1" bind:this={heading}>{t.signOff.title}</h2>
    {#if report.problem}<p class="problem" role="alert">{report.problem}</p>{/if}
    {#if compliance}
      {#each requests.length > 1 ? requests : [] as counted (counted)}
        {const duties = $derived(expected.flatMap((office) => office.duties).filter((duty) => duty.request === counted))}
        <p class="total">{requestName(counted)} · {t.signOff.total(duties.filter(({ signed }) => signed).length, duties.length)}</p>
      {:else}
        <p>{t.signOff.total(done.length, expected.length)}</p>
      {/each}
      {#each ['overdue', 'missed', 'late'] as const as state (state)}
        {const names = $derived(offices.filter((office) => has(office, state)).map(({ name }) => name))}
        {#if names.length > 0}<p><span class="badge {state === 'late' ? 'warning' : 'bad'}">{t.timeline.duties[state]}</span> {names.join(', ')}</p>{/if}
      {/each}
      {#if own?.duties.length}<h3>{own.name}</h3><Duties duties={own.duties} />{/if}
      {#if latest}
        <!-- While another sign-off is outstanding, its button is the only one in sight. -->
        <details open={!owes}>
          <summary>✓ {t.signOff.signedBy(signer(latest.by), atMoment(latest.by.time))}</summary>
          {#if latest.note}<blockquote>{latest.note}</blockquote>{/if}
          {#if latest.version !== wording}<p class="quiet">{t.timeline.earlierWording}</p>{/if}
          {#if login.mayEdit}
            <p><button type="button" class="small" disabled={isBusy} onclick={retract}>{t.timeline.retract}</button> <span class="quiet">{latest.requests.map(requestName).join(', ')}</span></p>
          {/if}
        </details>
      {/if}
      {#if showsToday && !owes && !latest && policy.may?.includes('sign-off')}
        <SignOffForm {policy} {report} {isFresh} />
      {:else if policy.terms?.standing === 'not_applicable'}
        <p class="quiet">{t.signOff.notHere}</p>
      {/if}
      <p><a href={href('report', 'now', policy.policy)}>{t.signOff.report}</a></p>
    {/if}
  </section>
{/if}
