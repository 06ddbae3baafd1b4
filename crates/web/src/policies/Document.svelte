<!-- A policy's own page: its status and text on a day, beside its details. The address can name the day, a search's words, or a sign-off request. -->
<script lang="ts">
  import { readConflicts } from '../conflicts/list.svelte';
  import { isCoveredBy, isOfVersions } from '../conflicts/summary';
  import type { DutyList, Period } from '../lib/answers';
  import { reading, type Read } from '../lib/read.svelte';
  import { href, route } from '../lib/route.svelte';
  import { login } from '../lib/session.svelte';
  import { atWall, isDay } from '../lib/time';
  import type { Policy, PolicyReport } from '../lib/types';
  import AdoptedLater from './AdoptedLater.svelte';
  import { adoptedContent, amendmentsOf, contentOn, isUnadopted } from './amendments';
  import Approvals from './Approvals.svelte';
  import Conflicts from './Conflicts.svelte';
  import { datesOf } from './dates';
  import DayZone from './DayZone.svelte';
  import Details from './Details.svelte';
  import EndedWork from './EndedWork.svelte';
  import { forms } from './forms.svelte';
  import { atDue, midnightOf } from './midnight';
  import { awaitsDecision, describeRequest } from './pending';
  import PeriodBadge from './PeriodBadge.svelte';
  import Periods from './Periods.svelte';
  import PolicyState from './PolicyState.svelte';
  import { owedBy, ownDuties, versionName, type Numbered } from './progress';
  import type { Draft } from './proposal';
  import Reach from './Reach.svelte';
  import SignOff from './SignOff.svelte';
  import SignOffForm from './SignOffForm.svelte';
  import { standingWord } from './status';
  import Terms from './Terms.svelte';
  import { daysOf } from './text';
  import { t } from './texts';

  interface Props {
    policy: Policy;
    report: Read<PolicyReport | undefined>;
    versions: Numbered[];
    /** False while the policy comes from the browser's cache. */
    isFresh: boolean;
    edit: (draft: Draft) => void;
    saved: (isRequest: boolean) => Promise<void>;
  }
  let { policy, report, versions, isFresh, edit, saved }: Props = $props();

  const { terms } = $derived(policy);
  const link = (...parts: string[]) => href('policies', route.parts[1]!, ...parts);
  const allOwed = $derived(policy.may?.includes('sign-off') ? owedBy(ownDuties(report.value)) : []);
  const [owed] = $derived(allOwed);
  const request = $derived(route.parts[2] === 'sign-off' ? route.parts[3] : undefined);
  const signing = $derived(allOwed.find((duty) => duty.request === request));

  const today = $derived(terms?.on ?? '');
  const picked = $derived(isDay(route.parts[2]) ? route.parts[2] : undefined);
  const words = $derived(route.parts.slice(2).at(-2) === 'find' ? route.parts.at(-1)! : '');
  const day = $derived(request ? dayToSign(request) : (picked ?? today));
  const period = $derived(periodOn(day));
  const isOtherPeriod = $derived(period !== periodOn(today));
  /** Today's version, approvals and sign-offs say nothing about a past text, least of all on paper. */
  const isPast = $derived(isOtherPeriod && day < today);
  const adopted = $derived(adoptedContent(policy));
  const content = $derived(contentOn(adopted, day));
  /** One version has several texts, so the heading names the amendments on either side of this one. */
  const amendmentDays = $derived(amendmentsOf(adopted).map(([from]) => from).filter((from) => from > datesOf(adopted).start));
  const lastAmendment = $derived(amendmentDays.filter((from) => from <= day).at(-1));
  const nextAmendment = $derived(amendmentDays.find((from) => from > day));
  const current = $derived(versions.find(({ current }) => current));

  const conflicts = readConflicts(() => (login.mayEdit ? policy.uid : undefined));
  const cards = $derived(conflicts.all.filter(({ kind }) => kind !== 'approval' || !signing).filter((conflict) => !isCoveredBy(conflict, conflicts.all)));
  /** A first proposal is no conflict, and a browser that is offline has no cards. */
  const hasRequestCard = $derived(conflicts.isLoading ? policy.changed || policy.disputed : cards.some(isOfVersions));
  const isToReview = $derived(awaitsDecision(policy) && policy.may?.includes('approve'));
  const duties = reading(() => Boolean(policy.rejected?.length || policy.discarded?.length) && '/v1/duties', (list: DutyList) => list.duties);
  /** Other rejections are history. */
  const needsRevision = $derived((policy.stage === 'rejected' && isUnadopted(policy)) || duties.value?.some(({ kind, subject, overruled }) => kind === 'revise' && !overruled && subject === policy.policy));

  function periodOn(date: string): Period | undefined {
    return terms?.timeline.find(({ from, until }) => from <= date && date <= (until ?? date));
  }

  /**
   * An office implements the terms in effect, or those of a request that has yet to take effect. A director who answers January's
   * request in June therefore reads June's terms, with the amendment of March.
   */
  function dayToSign(name: string): string {
    const first = isDay(name) ? name : (terms?.timeline[0]?.from ?? today);
    return first > today ? first : today;
  }
</script>

<div class="document">
  <article aria-labelledby="title">
    <header>
      <div>
        <p class="paper">{policy.policy}</p>
        <h1 id="title" tabindex="-1" {@attach (heading) => heading.focus()}>{content.title ?? policy.policy}</h1>
        <p class="days">
          {#if isOtherPeriod && period}
            <PeriodBadge stage={policy.stage} {period} {today} />
            <span>{t.policies.days(atWall(period.from, true), period.until ? atWall(period.until, true) : '')}</span>
          {:else}
            {#if !isPast}<PolicyState {policy} standing={terms?.standing} isBrief />{/if}
            <span>{daysOf(content)}</span>
            {#if lastAmendment}<strong>{t.wording.asAmended(atWall(lastAmendment, true))}</strong>{/if}
            {#if nextAmendment}<a href={link(nextAmendment)}>{t.wording.nextAmendment(atWall(nextAmendment, true))}</a>{/if}
          {/if}
          {#each terms?.timeline ?? [] as { from, standing } (from)}
            {const moment = $derived(midnightOf(from))}
            {#if moment}<span>{standingWord(standing, policy.stage)}: {t.timeline.from(moment)}</span>{/if}
          {/each}
          {#if terms?.timeline.some(({ from }) => from > today)}<DayZone />{/if}
          {#if current && !isPast}<a href={link(`v${current.number}`)}>{versionName(current)}</a>{/if}
          <a class="screen" href={link('history')}>{t.policies.history}</a>
        </p>
      </div>
      {#if login.mayEdit && !request && forms.loaded}<forms.loaded.Actions {policy} day={picked} {edit} {saved} />{/if}
    </header>
    {#if policy.superseded_by}
      {const isReplaced = $derived(terms?.standing === 'superseded')}
      <p class={['callout', { replaced: isReplaced }]}>
        <span>{isReplaced ? t.policies.replacedBy : t.timeline.successor} <a href={href('policies', policy.superseded_by)}>{policy.superseded_by}</a></span>
      </p>
    {/if}
    {#if signing}
      <SignOffForm {policy} {report} duty={signing} {isFresh} />
    {:else}
      {#if awaitsDecision(policy) && login.mayEdit && !hasRequestCard}
        <p class="callout screen"><span>{describeRequest(policy)}</span> <a class={['button small', { primary: isToReview }]} href={link('review')}>{t.needs.read}</a></p>
      {/if}
      {#if owed}
        <p class={['callout screen', { urgent: owed.state === 'overdue' }]}>
          <span>{(owed.state === 'overdue' ? t.reading.wasDue : t.reading.isDue)(atDue(owed.due))}</span>
          <a class={['button small', { primary: !isToReview }]} href={link('sign-off', owed.request)}>{t.needs.signOff}</a>
        </p>
      {/if}
    {/if}
    <Conflicts {policy} conflicts={cards} problem={conflicts.problem} resolved={() => document.getElementById('title')?.focus()} />
    {#if isUnadopted(policy) && !awaitsDecision(policy)}<p class="note">{content.status === 'cancelled' ? t.authoring.discarded : t.reading.draft}</p>{/if}
    {#if needsRevision}<EndedWork {policy} {edit} {saved} />{/if}
    {#if terms && day !== today}
      <p class="terms-on">
        <strong>{t.reading.termsOn} {atWall(day, true)}</strong>
        <a class="screen" href={link()}>{t.reading.current}</a>
      </p>
      {#if day < today}<AdoptedLater policy={policy.policy} {day} />{/if}
    {/if}
    {#if policy.changed}<p class={['quiet', { paper: login.mayEdit && !request }]}>{t.reading.withoutPending}</p>{/if}
    <button type="button" class="to-details plain screen" onclick={() => document.getElementById('details')?.focus()}>{t.needs.details} ↓</button>
    <Terms {content} {words} />
  </article>
  <aside id="details" tabindex="-1">
    <Details {content} />
    {#if terms && (terms.timeline.length > 1 || picked)}
      <section class={{ screen: isPast }}>
        <Periods stage={policy.stage} periods={terms.timeline} content={adopted} {day} today={terms.on} linkTo={link} />
        <p class="screen"><label>{t.reading.termsOn} <input type="date" value={day} oninput={({ currentTarget: { value } }) => isDay(value) && route.replace('policies', route.parts[1]!, value)} /></label></p>
      </section>
    {/if}
    {#if !isPast}
      <Approvals {policy} {versions} />
      <SignOff {policy} {report} {isFresh} showsToday={!isOtherPeriod} />
      {#if report.value}<Reach {policy} />{/if}
    {/if}
    {#if !needsRevision && (duties.value || duties.problem)}<div class={{ screen: isPast }}><EndedWork {policy} {edit} {saved} /></div>{/if}
  </aside>
</div>
