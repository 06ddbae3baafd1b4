<!-- A policy as a document, beside its approvals, sign-offs and versions. The address can name a version, a day, a sign-off request or the history. -->
<script lang="ts">
  import { untrack } from 'svelte';
  import { isPolicy } from '../calendar/effective';
  import type { DutyList, EventHistory } from '../lib/answers';
  import { segment, withQuery } from '../lib/api';
  import { directory } from '../lib/directory.svelte';
  import { notices } from '../lib/notices.svelte';
  import { isSame } from '../lib/patch';
  import { reading } from '../lib/read.svelte';
  import { href, route } from '../lib/route.svelte';
  import { login } from '../lib/session.svelte';
  import { t } from '../lib/texts';
  import { atWall, isDay } from '../lib/time';
  import { typed } from '../lib/typed.svelte';
  import type { CalendarEvent, Policy, Report } from '../lib/types';
  import { adoptedOf, contentOn, isUnadopted } from './amendments';
  import Approvals from './Approvals.svelte';
  import Changes from './Changes.svelte';
  import Conflicts from './Conflicts.svelte';
  import { differencesOfEvents } from './differences';
  import Differences from './Differences.svelte';
  import { completed, formOf } from './form';
  import { forms } from './forms.svelte';
  import History from './History.svelte';
  import PeriodBadge from './PeriodBadge.svelte';
  import Periods from './Periods.svelte';
  import { numberedOf, owedBy, ownDuties } from './progress';
  import type { Draft } from './proposal';
  import Reach from './Reach.svelte';
  import Rejections from './Rejections.svelte';
  import Review from './Review.svelte';
  import SignOff from './SignOff.svelte';
  import SignOffForm from './SignOffForm.svelte';
  import StandingBadge from './StandingBadge.svelte';
  import Terms from './Terms.svelte';
  import { daysOf } from './text';
  import Version from './Version.svelte';
  import Versions from './Versions.svelte';

  /** `back` is the address of the list. */
  let { id, back }: { id: string; back: string } = $props();

  const path = `/v1/policies/${segment(untrack(() => id))}`;
  const read = reading(() => path, (policy: Policy) => policy);
  const report = reading(() => read.value && withQuery('/v1/report', { policy: read.value.uid }), (answer: Report) => answer.policies[0]);
  const draft = typed<Draft | null>(path, null);
  if (draft.now) draft.now.form = completed(draft.now.form, draft.now.seen.event);

  const request = $derived(route.parts[2] === 'sign-off' ? route.parts[3] : undefined);
  const picked = $derived(request === 'original' ? read.value?.terms?.timeline[0]?.from : route.parts.slice(2).find(isDay));
  const duties = reading(() => Boolean(read.value?.rejected?.length || read.value?.discarded?.length) && '/v1/duties', (list: DutyList) => list.duties);
  /** Other rejections are history. */
  const needsRevision = $derived((read.value?.state === 'rejected' && isUnadopted(read.value)) || duties.value?.some(({ kind, subject }) => kind === 'revise' && subject === read.value?.policy));
  const number = $derived(/^v\d+$/.test(route.parts[2] ?? '') ? Number(route.parts[2]!.slice(1)) : undefined);
  const previous = $derived(report.value?.compliance?.version_numbers?.filter((other) => other < (number ?? 0)).at(-1));

  const versions = $derived(read.value && !isUnadopted(read.value) ? numberedOf(report.value) : []);
  const isHistory = $derived(route.parts[2] === 'history');
  const mayDecide = $derived(read.value?.may?.some((action) => action === 'approve' || action === 'reject') && (read.value.state !== 'approved' || read.value.changed));
  const history = reading(() => read.value && (isHistory || login.mayEdit) && withQuery(`/v1/events/${segment(read.value.uid)}/history`, { limit: 100 }), (page: EventHistory) => page);
  /** The list of conflicts can be long, so it is read only if the report does not rule them out. */
  const mayConflict = $derived(report.value?.compliance?.conflicts.length !== 0);
  let approvals = $state<ReturnType<typeof Approvals>>();

  /** The version that the user began to read, and its last entry. Deciding on another one needs a second look. */
  let seen = $state<{ version: string; entry?: string | undefined; wasOpen: boolean }>();
  const isRead = $derived(seen !== undefined && seen.version === read.value?.version);
  const reviewed = (version: string) => (seen = { version, wasOpen: read.value!.changed || read.value!.state !== 'approved' });
  /** When `seen` last changed (`performance.now()`). An older history lacks its entry. */
  let seenAt = $state(0);
  $effect(() => {
    if (read.askedAt > 0 && !seen) reviewed(read.value!.version);
  });
  $effect(() => {
    if (seen && history.askedAt > seenAt) seen.entry ??= history.value?.edits.at(-1)?.entry;
  });
  function acknowledge(version: string) {
    reviewed(version);
    seenAt = performance.now();
    setTimeout(() => history.again(), 1);
  }

  /** The choice of a sign-off request outlasts browsing other days. */
  let chosen = $state<string>();
  $effect.pre(() => {
    if (request) chosen = request;
  });

  async function saved() {
    // The next edit must start from this version.
    await read.fresh();
    if (read.value) acknowledge(read.value.version);
    draft.now = null;
  }

  function cancel() {
    const old = $state.snapshot(draft.now)!;
    draft.now = null;
    if (!isSame(old.form, formOf(old.seen.event))) notices.tell(t.authoring.canceled, async () => ((draft.now = old), true));
  }
</script>

{#snippet rejections(policy: Policy)}
  {#snippet revise(content: CalendarEvent)}
    {@const revisions = login.mayEdit && !isUnadopted(policy) ? (forms.loaded?.revisionsOf(policy, content) ?? []) : []}
    <div class="buttons screen">
      {#each revisions as revision (revision.day)}
        {@const name = revision.day ? t.timeline.amendment(atWall(revision.day, true)) : t.timeline.original}
        <button type="button" class="small" onclick={() => (revision.draft ? (draft.now = revision.draft) : forms.loaded?.removeAmendment(policy, revision.day))}>{t.authoring.revise}{revisions.length > 1 || policy.changed ? `: ${name}` : ''}</button>
      {/each}
    </div>
  {/snippet}
  {#snippet change(title: string, entry: string | undefined, content: CalendarEvent)}
    {#if login.mayEdit && entry}
      <details class="screen">
        <summary>{title}</summary>
        {#if isPolicy(policy.content)}<Changes {policy} query={{ entry }} />{:else}<Differences changes={differencesOfEvents((adoptedOf(policy) ?? policy).content, content)} />{/if}
      </details>
    {/if}
  {/snippet}
  <Rejections {policy} isCanceled={(policy.terms?.standing ?? 'cancelled') === 'cancelled'} isChange={adoptedOf(policy) !== undefined || !['draft', 'cancelled'].includes(policy.terms?.standing ?? 'draft')}>
    {#snippet details({ by, content })}{@render change(t.rejection.showChange, by.entry, content)}{@render revise(content)}{/snippet}
  </Rejections>
  {#each login.mayEdit ? (policy.discarded ?? []) : [] as { version, content, by } (version)}
    <div class="rejection screen">{@render change(t.rejection.discarded, by[0]?.entry, content)}{@render revise(content)}</div>
  {/each}
{/snippet}

<p class="screen"><a href={back}>‹ {t.policies.all}</a></p>
{#if read.problem}<h1>{id}</h1><p class="problem" role="alert">{read.problem}</p>{/if}
{#if read.value}
  {@const policy = read.value}
  {@const { terms } = policy}
  <div class="document">
    <article aria-labelledby="title">
      {#if seen && !isRead && mayDecide && !draft.now}
        <section class="review update screen" aria-labelledby="update">
          <header><h2 id="update">{t.review.whileReading}</h2></header>
          <p role="alert">{t.policies.stale}</p>
          {#if seen.entry && seen.wasOpen && isPolicy(policy.content)}{#key policy.version}<Changes {policy} query={{ from: seen.entry }} />{/key}{/if}
          <div class="buttons"><button type="button" onclick={() => (acknowledge(policy.version), document.getElementById('title')?.focus())}>{t.policies.haveRead}</button></div>
        </section>
      {/if}
      {#if isHistory}
        <History {policy} {versions} newest={history.value} />
      {:else if number !== undefined || (route.parts[2] === 'proposed' && policy.changed)}
        {#key number}<Version {policy} {number} {previous} day={picked} />{/key}
      {:else if draft.now}
        {#if forms.loaded}<forms.loaded.Editor {policy} bind:draft={draft.now} {saved} {cancel} />{/if}
      {:else}
        {@const adopted = ((policy.changed && adoptedOf(policy)) || policy).content}
        {@const day = picked ?? terms?.on ?? ''}
        {@const content = contentOn(adopted, day)}
        <p class="quiet">{policy.policy}</p>
        <h1 id="title" tabindex="-1" {@attach (heading) => heading.focus()}>{content.title ?? policy.policy}</h1>
        <p class="days">{daysOf(content)} <a class="screen" href={href('policies', id, 'history')}>{t.policies.history}</a></p>
        {#if login.mayEdit && mayConflict && (report.askedAt > 0 || report.problem)}<Conflicts {policy} edit={(started) => (draft.now = started)} />{/if}
        {#if directory.hasLevel2 && policy.may?.includes('sign-off') && owedBy(ownDuties(report.value)).length > 0}<SignOffForm {policy} {report} request={chosen} isFresh={read.askedAt > 0} />{/if}
        {#if login.mayEdit && !request && forms.loaded}<forms.loaded.AuthorActions {policy} day={picked} edit={(started) => (draft.now = started)} />{/if}
        {#if isUnadopted(policy)}<p class="note">{content.status === 'cancelled' ? t.authoring.discarded : t.reading.draft}</p>{/if}
        {#if needsRevision}{@render rejections(policy)}{/if}
        {#if login.mayEdit && read.askedAt > 0 && (policy.changed || ((isUnadopted(policy) || policy.state === 'proposed') && directory.hasLevel2))}
          <Review {policy} history={history.value?.edits ?? []} {isRead} approve={(only) => approvals?.approve(only)} reject={(only) => approvals?.startRejecting(only)} />
        {/if}
        <button type="button" class="to-approvals screen" onclick={() => document.getElementById('signatures')?.focus()}>{t.reading.toApprovals} ↓</button>
        {#if terms}
          {@const period = terms.timeline.find(({ from, until }) => from <= day && day <= (until ?? day))}
          <Periods periods={terms.timeline} content={adopted} {day} today={terms.on} linkTo={(from) => href('policies', id, from)} />
          {#if !isUnadopted(policy)}
            <p class="terms-on">
              <label>{t.reading.termsOn} <input type="date" value={day} oninput={({ currentTarget: { value } }) => isDay(value) && route.replace('policies', id, value)} /></label>
              {#if period && day !== terms.on}<PeriodBadge {period} today={terms.on} />{:else}<StandingBadge standing={day === terms.on ? terms.standing : 'upcoming'} />{/if}
              {#if day !== terms.on || request}<a class="screen" href={href('policies', id)}>{t.reading.current}</a>{/if}
            </p>
          {/if}
        {/if}
        {#if policy.changed}<p class="quiet">{t.reading.withoutPending}</p>{/if}
        <Terms {content} />
      {/if}
    </article>
    <aside>
      {#if number === undefined}
        <Approvals {policy} {isRead} mayConflict={mayConflict || report.askedAt === 0} isReadOnly={draft.now !== null || request !== undefined} reviewed={acknowledge} bind:this={approvals} />
        {#if directory.hasLevel2 && !draft.now}<SignOff {policy} {report} isFresh={read.askedAt > 0} />{/if}
        {#if report.value}<Reach {policy} />{/if}
        {#if !needsRevision && !draft.now && (duties.value || duties.problem)}{@render rejections(policy)}{/if}
      {/if}
      {#if versions.length > 0}<Versions {policy} {versions} shown={number} />{/if}
    </aside>
  </div>
{/if}
