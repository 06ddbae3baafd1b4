<!-- A policy as a document, beside its approvals, sign-offs and versions. The address can name a version, a day or a sign-off request. -->
<script lang="ts">
  import { untrack } from 'svelte';
  import type { DutyList } from '../lib/answers';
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
  import { adoptedOf, contentOn } from './amendments';
  import Approvals from './Approvals.svelte';
  import AuthorActions from './AuthorActions.svelte';
  import { removeAmendment } from './carry';
  import { differences } from './differences';
  import Differences from './Differences.svelte';
  import Editor from './Editor.svelte';
  import { completed, formOf } from './form';
  import History from './History.svelte';
  import PeriodBadge from './PeriodBadge.svelte';
  import Periods from './Periods.svelte';
  import { isUnadopted, type Draft } from './proposal';
  import Reach from './Reach.svelte';
  import Rejections from './Rejections.svelte';
  import Review from './Review.svelte';
  import { revisionsOf } from './revisions';
  import SignOff from './SignOff.svelte';
  import StandingBadge from './StandingBadge.svelte';
  import Terms from './Terms.svelte';
  import { daysOf } from './text';
  import Version from './Version.svelte';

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

  async function saved() {
    // The next edit must start from this version.
    await read.fresh();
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
    {@const revisions = login.mayEdit && !isUnadopted(policy) ? revisionsOf(policy, content) : []}
    <div class="buttons screen">
      {#each revisions as revision (revision.day)}
        {@const name = revision.day ? t.timeline.amendment(atWall(revision.day, true)) : t.timeline.original}
        <button type="button" class="small" onclick={() => (revision.draft ? (draft.now = revision.draft) : removeAmendment(policy, revision.day))}>{t.authoring.revise}{revisions.length > 1 || policy.changed ? `: ${name}` : ''}</button>
      {/each}
    </div>
  {/snippet}
  <Rejections {policy} isCanceled={(policy.terms?.standing ?? 'cancelled') === 'cancelled'} {revise} />
  {#each login.mayEdit ? (policy.discarded ?? []) : [] as { version, content } (version)}
    {@const changes = differences(policy.content, content)}
    {#if changes.length > 0}
      <div class="rejection screen">
        <details><summary>{t.rejection.discarded}</summary><Differences {changes} /></details>
        {@render revise(content)}
      </div>
    {/if}
  {/each}
{/snippet}

<p class="screen"><a href={back}>‹ {t.policies.all}</a></p>
{#if read.problem}<h1>{id}</h1><p class="problem" role="alert">{read.problem}</p>{/if}
{#if read.value}
  {@const policy = read.value}
  {@const { terms } = policy}
  <div class="document">
    <article aria-labelledby="title">
      {#if number !== undefined || (route.parts[2] === 'proposed' && policy.changed)}
        {#key number}<Version {policy} {number} {previous} day={picked} />{/key}
      {:else if draft.now}
        <Editor {policy} bind:draft={draft.now} {saved} {cancel} />
      {:else}
        {@const adopted = ((policy.changed && adoptedOf(policy)) || policy).content}
        {@const day = picked ?? terms?.on ?? ''}
        {@const content = contentOn(adopted, day)}
        <p class="quiet">{policy.policy}</p>
        <h1 id="title" tabindex="-1" {@attach (heading) => heading.focus()}>{content.title ?? policy.policy}</h1>
        <p class="days">{daysOf(content)}</p>
        {#if login.mayEdit && !request}<AuthorActions {policy} day={picked} edit={(started) => (draft.now = started)} />{/if}
        {#if isUnadopted(policy)}<p class="note">{content.status === 'cancelled' ? t.authoring.discarded : t.reading.draft}</p>{/if}
        {#if needsRevision}{@render rejections(policy)}{/if}
        {#if login.mayEdit && read.askedAt > 0 && (policy.changed || (isUnadopted(policy) && directory.hasLevel2))}<Review {policy} />{/if}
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
        <Approvals {policy} isFresh={read.askedAt > 0} isReadOnly={draft.now !== null} />
        {#if directory.hasLevel2 && !draft.now}<SignOff {policy} {report} {request} isFresh={read.askedAt > 0} />{/if}
        {#if report.value}<Reach {policy} />{/if}
        {#if !needsRevision && !draft.now && (duties.value || duties.problem)}{@render rejections(policy)}{/if}
      {/if}
      <History {policy} report={report.value} shown={number} />
    </aside>
  </div>
{/if}
