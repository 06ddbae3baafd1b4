<!-- The evidence behind cells of the table: when offices received a policy, confirmed it and signed off. -->
<script lang="ts">
  import type { Evidence, OverviewOffice } from '../lib/answers';
  import { withQuery } from '../lib/api';
  import Dialog from '../lib/Dialog.svelte';
  import { directory } from '../lib/directory.svelte';
  import { reading } from '../lib/read.svelte';
  import { href } from '../lib/route.svelte';
  import { t } from './texts';
  import { atMoment, atWall, endOf } from '../lib/time';
  import type { Report } from '../lib/types';
  import { signer } from '../views/said';
  import { describeConfirmation, hasLaterPeriod, periodName } from './confirmations';
  import { requestName } from './differences';
  import type { Row, Viewpoint } from './overview.svelte';
  import { describeProgress, notesOf, numberedOf, stagesOf, versionName } from './progress';

  let { row, offices, viewpoint, close }: { row: Row; offices: OverviewOffice[]; viewpoint: Viewpoint; close: () => void } = $props();

  const knownOn = $derived(viewpoint.isAsKnown ? viewpoint.day : '');
  const report = reading(() => withQuery('/v1/report', { policy: row.policy, as_of: endOf(knownOn) }), (answer: Report) => answer.policies[0]);
  const versions = $derived(numberedOf(report.value));
  const version = $derived(versions.find(({ current }) => current) ?? versions.at(-1));
  const when = (evidence: Evidence | null | undefined) => (evidence ? atMoment(evidence.time) + (evidence.cut_off ? ` (${t.evidence.cutOff})` : '') : t.evidence.none);
</script>

<Dialog title={row.title} {close}>
  {#if report.problem}<p class="problem" role="alert">{report.problem}</p>{/if}
  {#if version}<p class="quiet">{row.policy} · {versionName(version)} · {(version.approved ? t.evidence.approvedBy : t.evidence.publishedBy)(signer(version.by), atMoment(version.by.time))}</p>{/if}
  {#each notesOf(row) as note (note)}<p class="quiet">{note}</p>{/each}
  {#each offices as { office, name } (office)}
    {const evidence = $derived(version?.offices.find((other) => other.office === office))}
    {const duties = $derived(report.value?.compliance?.offices.find((other) => other.office === office))}
    {const compliance = $derived(report.value?.compliance)}
    {const periods = $derived(compliance?.confirmations?.filter((other) => other.office === office) ?? [])}
    {const member = $derived(directory.offices.find((other) => other.office === office))}
    <section class="proof" aria-label={name}>
      <h3>{name} <span data-stage={stagesOf(row.progress[office])[0]}>{describeProgress(row, office).join(', ')}</span></h3>
      {#if report.value && row.progress[office]}
        <dl>
          <dt>{t.evidence.received}</dt>
          <dd>
            {when(evidence?.received)}
            {#if !evidence?.received && !knownOn && member && !member.self && !member.connected}<span class="quiet">{t.review.notConnected}{member.last_seen ? ` ${t.review.lastContact(atMoment(member.last_seen))}` : ''}</span>{/if}
          </dd>
          {#if compliance && hasLaterPeriod(periods)}
            {#each periods as period, place (place)}
              <dt>{t.evidence.confirmed}</dt>
              <dd>{describeConfirmation(period)} <span class="quiet">{periodName(compliance, period)}</span></dd>
            {/each}
          {:else}
            <dt>{t.evidence.confirmed}</dt>
            <dd>{when(evidence?.confirmed)}</dd>
          {/if}
          {#each duties?.duties.filter(({ state }) => state !== 'not_required') ?? [] as { request, due } (request)}
            <dt>{t.terms.due}</dt>
            <dd>{atWall(due, true)} <span class="quiet">{requestName(request)}</span></dd>
          {/each}
          {#each duties?.sign_offs ?? [] as { by, note, requests, retracted } (by.entry)}
            <dt>{t.evidence.signedOff}</dt>
            <dd>
              {signer(by)}, {atMoment(by.time)}
              <span class="quiet">{[...requests.map(requestName), retracted && t.timeline.retractedBy(signer(retracted))].filter(Boolean).join(' · ')}</span>
              {#if note}<blockquote>{note}</blockquote>{/if}
            </dd>
          {/each}
        </dl>
      {/if}
    </section>
  {/each}
  <p><a href={href('report', knownOn || 'now', row.policy)} onclick={close}>{t.signOff.report}</a></p>
</Dialog>
