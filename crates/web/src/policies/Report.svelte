<!-- The compliance report: on the screen, on paper, and as files. -->
<script lang="ts">
  import type { Rejection, Signature } from '../lib/answers';
  import { withQuery } from '../lib/api';
  import Linked from '../lib/Linked.svelte';
  import { notices } from '../lib/notices.svelte';
  import { printing } from '../lib/printing.svelte';
  import { reading } from '../lib/read.svelte';
  import { href, route } from '../lib/route.svelte';
  import { login } from '../lib/session.svelte';
  import { t } from './texts';
  import { atMoment, atZonedMoment, endOf, isDay, localNow, readersZone } from '../lib/time';
  import type { Policy, PolicyReport, Report } from '../lib/types';
  import { uniqueBy } from '../lib/unique';
  import { signer } from '../views/said';
  import { adoptedContent, amendmentsOf, contentOn, isUnadopted } from './amendments';
  import Confirmations from './Confirmations.svelte';
  import { differencesOf } from './differences';
  import Differences from './Differences.svelte';
  import Duties from './Duties.svelte';
  import { loadOverview } from './overview.svelte';
  import Periods from './Periods.svelte';
  import PolicyState from './PolicyState.svelte';
  import { downloadCsv, requestsOf } from './progress';
  import Prose from './Prose.svelte';
  import Reasons from './Reasons.svelte';
  import Rejections from './Rejections.svelte';
  import { zoneName } from './schedule';
  import StandingBadge from './StandingBadge.svelte';
  import { daysOf, detailsOf, textOf } from './text';
  import VersionEvidence from './VersionEvidence.svelte';

  const asOf = $derived(isDay(route.parts[1]) ? route.parts[1] : '');
  const policy = $derived(route.parts[2] ?? '');
  const show = (day: string, policy: string) => route.replace('report', day || 'now', ...(policy ? [policy] : []));
  const query = $derived({ policy, as_of: endOf(asOf) });
  const policies = reading(() => '/v1/policies', (it: { policies: Policy[] }) => it.policies);
  const offered = $derived(policies.value?.filter((one) => login.mayEdit || !isUnadopted(one)) ?? []);
  const adoptedTitle = (one: Policy) => contentOn(adoptedContent(one), one.terms?.on ?? '').title;
  const report = reading(() => withQuery('/v1/report', query), (answer: Report) => answer);
  let isApprovedOnly = $state(false);
  const listed = $derived((report.value?.policies ?? []).filter((it) => !isApprovedOnly || it.compliance?.stage === 'approved'));
  /** Excel needs the byte order mark to read accents. */
  const download = (format: string) => withQuery('/v1/report', { ...query, format, bom: format === 'csv' ? 'true' : '' });

  /** The table by office, for the report's policies and day. */
  async function exportCsv() {
    const ids = new Set(listed.map(({ policy }) => policy));
    const { rows, offices } = await loadOverview({ day: asOf, isAsKnown: asOf !== '' });
    downloadCsv(rows.filter(({ policy }) => ids.has(policy)), offices, asOf || (report.value?.policies[0]?.compliance?.day ?? localNow().slice(0, 10)), '');
  }

  const content = (it: PolicyReport) => it.approved[0]?.content ?? it.content;
  const titleOf = (report: PolicyReport) => report.compliance?.title ?? content(report).title ?? report.title;
  /** Whether the report's content is the adopted version. A revoked policy's edits do not count as `changed`. */
  const isAdopted = ({ approved, changed, state, version, versions }: PolicyReport) =>
    approved.length > 0 || (!changed && (state === 'draft' || state === 'published' || (versions.at(-1)?.version ?? version) === version));
  const dated = (by: PolicyReport['approved'][0]['by'][0]) =>
    `${signer(by)}, ${atMoment(by.time)}${by.impossible ? ` (${t.report.impossible})` : ''}`;
  /** An approved successor empties `approved`, even before it starts. */
  function approversOf({ approved, compliance, versions }: PolicyReport): Signature[] {
    if (approved[0]) return approved[0].by;
    if (compliance?.stage !== 'approved') return [];
    return versions.filter((version) => version.approved && version.version === compliance.adopted_version).slice(-1).map(({ by }) => by);
  }

  const takerOf = ({ compliance }: PolicyReport, edit: Signature) => compliance?.taken_over?.[edit.entry];
  const namesOf = (users: Signature[]) => [...new Set(users.map(signer))].join(', ');
  /** A user who takes an edit over replaces its writer as its author. */
  const authorsOf = (it: PolicyReport) => namesOf(it.written.map((edit) => takerOf(it, edit) ?? edit));
  function takeOversOf(it: PolicyReport): string[] {
    const takers = uniqueBy(it.written.flatMap((edit) => takerOf(it, edit) ?? []), 'entry');
    return takers.map((by) => t.report.tookOver(dated(by), namesOf(it.written.filter((edit) => takerOf(it, edit)?.entry === by.entry))));
  }

  const holds = (it: PolicyReport) => it.holders.filter((holder) => holder.since !== null);
  const lacks = (it: PolicyReport) => it.holders.filter((holder) => holder.since === null);
  /** A policy lists only the rejections since its last approval. A refusal without a version is a withdrawal. */
  const rejectionsOf = (it: PolicyReport): Pick<Rejection, 'by' | 'reason'>[] => it.compliance?.refusals?.filter(({ version }) => version !== null) ?? it.rejected ?? [];

  /** Newest first. On the screen, the report on all policies shows one version of each. */
  const versionsOf = ({ versions }: PolicyReport) => (policy || printing.isActive ? [...versions].reverse() : [versions.find((version) => version.current) ?? versions.at(-1) ?? []].flat());

  /** Rows at a time; on paper and in files all of them are wanted. */
  const PAGE = 200;
  let shown = $state(PAGE);
  const rows = $derived(printing.isActive ? Infinity : shown);
</script>

<div class="inline screen">
  <label for="policy">{t.report.policy}</label>
  <select id="policy" bind:value={() => policy, (it) => show(asOf, it)}>
    <option value="">{t.report.all}</option>
    {#each offered as it (it.uid)}<option value={it.policy}>{adoptedTitle(it)} ({it.policy})</option>{/each}
  </select>
  <label for="as-of">{t.report.asOf}</label>
  <input id="as-of" type="date" value={asOf} oninput={({ currentTarget: { value, validity } }) => (isDay(value) || (value === '' && !validity.badInput)) && show(value, policy)} />
  <label><input type="checkbox" bind:checked={isApprovedOnly} /> {t.systems.approved}</label>
  <button type="button" onclick={() => print()}>{t.report.print}</button>
  <button type="button" disabled={report.askedAt === 0} onclick={() => exportCsv().catch(notices.fail)}>{t.overview.export}</button>
</div>
<details class="audit-files screen">
  <summary>{t.report.files}</summary>
  <p class="inline">
    <a href={download('html')} target="_blank" rel="noopener">HTML</a>
    <a href={download('csv')} download="fasti-report.csv">{t.report.rawCsv}</a>
    <a href={download('bundle')} download="fasti-report.bundle">{t.report.bundle}</a>
    {#if policy}<a href={download('receipts')} download="fasti-report.receipts">{t.evidence.proof}</a>{/if}
  </p>
</details>
{#if report.problem}<p class="problem" role="alert">{report.problem}</p>{/if}
{#if report.value}
  {const now = $derived(report.value)}
  {const dayZone = $derived(now.policies.find(({ compliance }) => compliance)?.compliance?.time_zone)}
  <p>{t.report.intro(now.name, now.as_of !== 'now' && 'time' in now.as_of ? `${atMoment(now.as_of.time)} (${readersZone})` : '', atZonedMoment(now.made))}</p>
  {#if now.unheard}<p class="note warn">{t.report.unheard(now.unheard.join(', '))}</p>{/if}
  {#if now.never_confirmed && now.policies.length > 0}<p class="quiet">{t.report.neverConfirmed(now.never_confirmed.join(', '))}</p>{/if}
  <!-- A printout has other readers, so the zone is always named. -->
  {#if dayZone}<p class="quiet">{t.policies.dayZone(zoneName(dayZone))}</p>{/if}
  {#if now.policies.length === 0}<p>{t.report.none}</p>
  {:else}
    <nav class="contents" aria-label={t.report.contents}>
      <h2>{t.report.contents}{isApprovedOnly ? ` (${t.systems.approved})` : ''}</h2>
      <ol>
        {#each listed.slice(0, rows) as it (it.uid)}
          <li><a href={href('policies', it.policy)}>{titleOf(it)}</a> <span class="quiet">{it.policy}</span> <PolicyState policy={{ ...it.compliance, disputed: it.disputed }} standing={it.compliance?.standing} /></li>
        {/each}
      </ol>
    </nav>
  {/if}
  {#each listed.slice(0, rows) as it (it.uid)}
    {const hasOneDueDate = $derived(requestsOf(it.compliance).length <= 1)}
    {const approvers = $derived(approversOf(it))}
    <article class="card sheet" aria-labelledby="r-{it.uid}">
      <p class="quiet">{it.policy} <PolicyState policy={{ ...it.compliance, disputed: it.disputed }} standing={it.compliance?.standing} /></p>
      <h2 id="r-{it.uid}">{titleOf(it)}</h2>
      {#if it.compliance && (!isAdopted(it) || amendmentsOf(content(it)).length > 0)}
        <dl class="facts">
          {#each it.compliance.fields.filter(({ name }) => hasOneDueDate || name !== 'fasti:implement_by') as { name, label, text } (name)}<div><dt>{label}</dt><dd>{#if name === 'description'}<Prose {text} level={3} />{:else}<Linked {text} />{/if}</dd></div>{/each}
        </dl>
      {:else}
        <p>{daysOf(content(it))}</p>
        <Prose text={textOf(content(it))} level={3} />
        <dl class="facts">
          {#each detailsOf(content(it)) as { key, name, value } (key)}<div><dt>{name}</dt><dd><Linked text={value} /></dd></div>{/each}
        </dl>
      {/if}
      {#if it.compliance}
        {const { timeline, day, offices, conflicts, flags } = $derived(it.compliance)}
        <Periods stage={it.compliance.stage} periods={timeline} content={isAdopted(it) ? content(it) : {}} {day} />
        {#if conflicts.length > 0}<p class="note warn">{t.timeline.conflicts(conflicts.join(', '))}</p>{/if}
        {#each flags as { by, fields }, place (place)}<p class="note warn">{t.timeline.flag(dated(by), fields.join(', '))}</p>{/each}
        <dl class="facts">
          {#each offices as { office, name, standing, duties, sign_offs } (office)}
            <div>
              <dt>{name}</dt>
              <dd>
                <StandingBadge {standing} stage={it.compliance.stage} /><Duties {duties} />
                {#each sign_offs as { by, retracted, retraction_note } (by.entry)}
                  {#if retracted}<p class="duty">{t.signOff.signedBy(signer(by), atMoment(by.time))} · {t.timeline.retractedBy(dated(retracted))} {retraction_note}</p>{/if}
                {/each}
              </dd>
            </div>
          {/each}
        </dl>
      {/if}
      <dl class="facts">
        {#if approvers.length > 0}<div><dt>{t.report.approvedBy}</dt><dd>{approvers.map(dated).join('; ')}</dd></div>{/if}
        <div><dt>{t.report.writtenBy}</dt><dd>{authorsOf(it) || '–'}</dd></div>
        {#each takeOversOf(it) as text (text)}<div><dt>{t.report.takenOver}</dt><dd>{text}</dd></div>{/each}
        {#if approvers.length > 0}
          <div><dt>{t.report.heldBy}</dt><dd>{holds(it).map((by) => by.name).join(', ') || t.report.nobody}</dd></div>
          {#if lacks(it).length > 0}<div><dt>{t.report.lacks}</dt><dd>{lacks(it).map((by) => by.name).join(', ')}</dd></div>{/if}
        {/if}
      </dl>
      <Reasons reasons={it.compliance?.reasons} />
      <Rejections policy={{ state: it.state, rejected: rejectionsOf(it) }} isCanceled={it.compliance?.standing === 'cancelled'} isChange={it.compliance?.adopted_version !== undefined}>
        {#snippet details({ by })}
          {const effects = $derived(it.compliance?.refusals?.find((refusal) => refusal.by.entry === by.entry)?.effects)}
          {#if effects}<details class="screen"><summary>{t.rejection.showChange}</summary><Differences changes={differencesOf(effects, it.policy, '')} /></details>{/if}
        {/snippet}
      </Rejections>
      {#each versionsOf(it) as version, place (place)}<VersionEvidence {version} {hasOneDueDate} report={it} number={it.compliance?.version_numbers?.[it.versions.indexOf(version)]} />{/each}
      {#if it.compliance}<Confirmations compliance={it.compliance} neverConfirmed={now.never_confirmed ?? []} />{/if}
      {#if !policy && !printing.isActive && it.versions.length > 1}
        <p><a href={href('report', asOf || 'now', it.policy)}>{t.evidence.allVersions(it.versions.length)}</a></p>
      {:else if it.omitted_versions > 0}
        <p class="quiet">{t.evidence.omitted(it.omitted_versions)}</p>
      {/if}
    </article>
  {/each}
  {#if listed.length > rows}<button type="button" class="screen" onclick={() => (shown += PAGE)}>{t.calendar.more(listed.length - rows)}</button>{/if}
{/if}
