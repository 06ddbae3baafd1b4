<!-- The report on one policy version: when each office received it, confirmed it and signed off. -->
<script lang="ts">
  import { href } from '../lib/route.svelte';
  import { scrolls } from '../lib/scrolls';
  import { t } from './texts';
  import { atMoment, atWall } from '../lib/time';
  import type { Evidence, PolicyReport, VersionReport } from '../lib/types';
  import { signer } from '../views/said';
  import { numberedOf, standingSignOff } from './progress';

  /** `hasOneDueDate` is false if the sign-offs can answer different requests. */
  let { version, report, number, hasOneDueDate }: { version: VersionReport; report: PolicyReport; number: number | undefined; hasOneDueDate: boolean } = $props();
  const id = $props.id();
  const { by, offices } = $derived(version);
  const unapprovedBy = $derived(report.compliance?.basis === 'proposed' ? t.evidence.writtenBy : t.evidence.publishedBy);
  /** The node's `totals` omit former members, so they change when an office closes. */
  const count = (kind: 'received' | 'confirmed' | 'signed_off') => offices.filter((office) => office[kind]?.cut_off === false).length;
  /** By office, the sign-offs of earlier versions that count for this one too. */
  const kept = $derived(new Map((version.current ? offices : []).flatMap(({ office, signed_off }) => {
    const signOff = signed_off ? undefined : standingSignOff(report.compliance?.offices.find((other) => other.office === office));
    return signOff ? [[office, signOff] as const] : [];
  })));
  const hasSignOffs = $derived(version.implement_by !== null || kept.size > 0 || offices.some(({ signed_off }) => signed_off));
  const numberOf = (digest: string | null) => numberedOf(report).find((other) => other.version === digest)?.number;
  const isMerge = $derived(numberedOf(report).some((other) => other.number === number && other.isMerge));
  const isCutOff = $derived(offices.some((office) => [office.received, office.confirmed, office.signed_off].some((evidence) => evidence?.cut_off)));
</script>

{#snippet cell(evidence: Evidence | null, isOverdue = false, signed?: number)}
  <td>
    {#if evidence}
      <time datetime={new Date(evidence.time).toISOString()}>{atMoment(evidence.time)}</time>
      {#if evidence.person}({evidence.person}){/if}
      {#if signed}<span class="badge">{t.reading.version(signed)}</span>{/if}
      {#if evidence.cut_off}<span class="badge bad">{t.evidence.cutOff}</span>{/if}
      {#if evidence.note}<blockquote>{evidence.note}</blockquote>{/if}
    {:else if isOverdue}
      <span class="badge bad">{t.signOff.overdue}</span>
    {:else}
      <span aria-hidden="true">–</span><span class="hidden">{t.evidence.none}</span>
    {/if}
  </td>
{/snippet}

<section class="evidence">
  <h3 {id}><a href={href('policies', report.policy, ...(number ? [`v${number}`] : []))}>{isMerge ? `${t.reading.merge}: ${version.title}` : t.evidence.version(String(number ?? ''), version.title)}</a> {#if version.current}<span class="badge good">{t.evidence.current}</span>{/if}</h3>
  <p class="quiet">
    <code>{version.version.slice(0, 8)}</code> ·
    {(version.approved ? t.evidence.approvedBy : unapprovedBy)(signer(by), atMoment(by.time))}{hasOneDueDate && version.implement_by ? ` · ${t.terms.due} ${atWall(version.implement_by, true)}` : ''}
  </p>
  <div class="scroll" {@attach scrolls}>
    <table aria-labelledby={id}>
      <thead>
        <tr><th scope="col">{t.network.office}</th><th scope="col">{t.evidence.received}</th><th scope="col">{t.evidence.confirmed}</th>{#if hasSignOffs}<th scope="col">{t.evidence.signedOff}</th>{/if}</tr>
      </thead>
      <tbody>
        {#each offices as office (office.office)}
          {const earlier = $derived(kept.get(office.office))}
          <tr>
            <th scope="row">{office.name} {#if office.removed || office.auditor}<span class="quiet">{office.removed ? t.evidence.formerMember : t.network.roles.auditor}</span>{/if}</th>
            {@render cell(office.received)}
            {@render cell(office.confirmed)}
            {#if hasSignOffs}{@render cell(earlier ? { ...earlier.by, cut_off: false } : office.signed_off, office.overdue, earlier && numberOf(earlier.version))}{/if}
          </tr>
        {/each}
      </tbody>
      <tfoot>
        <tr>
          <th scope="row">{t.evidence.total}</th>
          <td>{t.evidence.share(count('received'), offices.length)}</td>
          <td>{count('confirmed')}</td>
          {#if hasSignOffs}<td>{t.evidence.share(count('signed_off') + kept.size, offices.filter(({ auditor }) => !auditor).length)}</td>{/if}
        </tr>
      </tfoot>
    </table>
  </div>
  {#if kept.size > 0}<p class="quiet">{t.review.keptSignOffs}</p>{/if}
  {#if isCutOff}<p class="quiet">{t.evidence.cutOffMeans}</p>{/if}
</section>
