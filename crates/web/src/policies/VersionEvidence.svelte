<!-- The report on one policy version: when each office received it, confirmed it and signed off. -->
<script lang="ts">
  import { href } from '../lib/route.svelte';
  import { scrolls } from '../lib/scrolls';
  import { t } from '../lib/texts';
  import { atMoment, atWall } from '../lib/time';
  import type { Evidence, VersionReport } from '../lib/types';
  import { signer } from '../views/said';

  /** `hasOneDueDate` is false if the sign-offs can answer different requests. */
  let { version, policy, number, hasOneDueDate }: { version: VersionReport; policy: string; number: number | undefined; hasOneDueDate: boolean } = $props();
  const id = $props.id();
  const { by, totals, offices } = $derived(version);
  const isCutOff = $derived(offices.some((office) => [office.received, office.confirmed, office.signed_off].some((evidence) => evidence?.cut_off)));
</script>

{#snippet cell(evidence: Evidence | null, isOverdue = false)}
  <td>
    {#if evidence}
      <time datetime={new Date(evidence.time).toISOString()}>{atMoment(evidence.time)}</time>
      {#if evidence.person}({evidence.person}){/if}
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
  <h3 {id}><a href={href('policies', policy, ...(number ? [`v${number}`] : []))}>{t.evidence.version(String(number ?? ''), version.title)}</a> {#if version.current}<span class="badge good">{t.evidence.current}</span>{/if}</h3>
  <p class="quiet">
    <code>{version.version.slice(0, 8)}</code> ·
    {(version.approved ? t.evidence.approvedBy : t.evidence.publishedBy)(signer(by), atMoment(by.time))}{hasOneDueDate && version.implement_by ? ` · ${t.terms.due} ${atWall(version.implement_by, true)}` : ''}
  </p>
  <div class="scroll" {@attach scrolls}>
    <table aria-labelledby={id}>
      <thead>
        <tr><th scope="col">{t.network.office}</th><th scope="col">{t.evidence.received}</th><th scope="col">{t.evidence.confirmed}</th><th scope="col">{t.evidence.signedOff}</th></tr>
      </thead>
      <tbody>
        {#each offices as office (office.office)}
          <tr>
            <th scope="row">{office.name} {#if office.removed || office.auditor}<span class="quiet">{office.removed ? t.evidence.formerMember : t.network.roles.auditor}</span>{/if}</th>
            {@render cell(office.received)}
            {@render cell(office.confirmed)}
            {@render cell(office.signed_off, office.overdue)}
          </tr>
        {/each}
      </tbody>
      <tfoot>
        <tr>
          <th scope="row">{t.evidence.total}</th>
          <td>{t.evidence.share(totals.received, totals.offices)}</td>
          <td>{totals.confirmed}</td>
          <td>{t.evidence.share(totals.signed_off, offices.filter(({ auditor, removed }) => !auditor && !removed).length)}</td>
        </tr>
      </tfoot>
    </table>
  </div>
  {#if isCutOff}<p class="quiet">{t.evidence.cutOffMeans}</p>{/if}
</section>
