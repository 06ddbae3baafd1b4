<!-- When offices' integrations took each period of a policy: its original terms, an amendment, a stay or an ending. -->
<script lang="ts">
  import type { Compliance } from '../lib/answers';
  import { scrolls } from '../lib/scrolls';
  import { describeConfirmation, hasLaterPeriod, periodName } from './confirmations';
  import { t } from './texts';

  /** `neverConfirmed` are the names of the offices that the report has already named for all policies. */
  let { compliance, neverConfirmed = [] }: { compliance: Compliance; neverConfirmed?: string[] } = $props();
  const id = $props.id();
  const confirmations = $derived((compliance.confirmations ?? []).filter(({ name, state }) => state === 'confirmed' || !neverConfirmed.includes(name)));
  const hasReceipt = $derived(confirmations.some(({ state }) => state !== 'unconfirmed'));
  const byDay = $derived(confirmations.toSorted((a, b) => (a.from ?? '').localeCompare(b.from ?? '')));
</script>

{#if hasLaterPeriod(confirmations) && hasReceipt}
  <section class="evidence">
    <h3 {id}>{t.confirmations.title}</h3>
    <div class="scroll" {@attach scrolls}>
      <table aria-labelledby={id}>
        <thead>
          <tr><th scope="col">{t.confirmations.period}</th><th scope="col">{t.network.office}</th><th scope="col">{t.evidence.confirmed}</th></tr>
        </thead>
        <tbody>
          {#each byDay as period, place (place)}
            <tr><th scope="row">{periodName(compliance, period)}</th><td>{period.name}</td><td>{describeConfirmation(period)}</td></tr>
          {/each}
        </tbody>
      </table>
    </div>
  </section>
{/if}
{#if compliance.unapproved_at}<p class="note warn">{t.confirmations.unapproved(compliance.unapproved_at.join(', '))}</p>{/if}
