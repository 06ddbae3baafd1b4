<!-- A policy's numbered versions, and its edits and decisions. -->
<script lang="ts">
  import { segment, withQuery } from '../lib/api';
  import { reading } from '../lib/read.svelte';
  import { href } from '../lib/route.svelte';
  import { t } from '../lib/texts';
  import { atMoment } from '../lib/time';
  import type { Edit, Policy, PolicyReport } from '../lib/types';
  import { signer } from '../views/said';

  let { policy, report, shown }: { policy: Policy; report: PolicyReport | undefined; shown: number | undefined } = $props();
  const id = $props.id();

  const edits = reading(() => withQuery(`/v1/events/${segment(policy.uid)}/history`, { limit: 100 }), (page: { edits: Edit[]; more: boolean }) => page);
  const versions = $derived((report?.compliance?.version_numbers ?? []).map((number, index) => ({ number, ...report!.versions[index]! })).reverse());

  const TERM_NAMES: Record<string, string> = {
    'fasti:policy/offices': t.terms.audience,
    'fasti:policy/meetings': t.terms.meeting,
    'fasti:policy/deadlines': t.terms.deadlines,
    'fasti:policy/implementBy': t.terms.due,
    'fasti:policy/amendments': t.policies.timeline,
  };
  const wrote = ({ fields, decision }: Edit) => {
    if (decision !== undefined) return t.policies.decisions[decision];
    if (fields.includes('@type')) return t.reading.created;
    const names = [...new Set(fields.map((it) => t.policies.fields[it] ?? TERM_NAMES[it.split('/').slice(0, 2).join('/')]).filter((it) => it !== undefined))];
    return `${t.policies.wrote}${names.length > 0 ? `: ${names.join(', ')}` : ''}`;
  };
</script>

{#if versions.length > 0 && policy.terms?.standing !== 'draft'}
  <section class="card" aria-labelledby={id}>
    <h2 {id}>{t.reading.versions}</h2>
    <ul class="versions">
      {#each versions as { number, current, approved, by } (number)}
        <li>
          <a href={href('policies', policy.policy, `v${number}`)} aria-current={number === shown ? 'page' : undefined}>{t.reading.version(number)}</a>
          {#if current}<span class="badge good">{t.evidence.current}</span>{/if}
          <p class="quiet">{(approved ? t.evidence.approvedBy : t.evidence.publishedBy)(signer(by), atMoment(by.time))}</p>
        </li>
      {/each}
    </ul>
  </section>
{/if}
<details class="card">
  <summary>{t.policies.history}</summary>
  <ol class="history">
    {#each [...(edits.value?.edits ?? [])].reverse() as it (it.entry)}
      <li><time class="quiet" datetime={new Date(it.time).toISOString()}>{atMoment(it.time)}</time> <strong>{signer(it)}</strong> {wrote(it)}</li>
    {/each}
  </ol>
  {#if edits.value?.more}<p class="quiet">{t.calendar.incomplete}</p>{/if}
</details>
