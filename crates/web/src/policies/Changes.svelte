<!-- Asks the node to compare two versions of a policy, or for the effects of one change, and shows the result. -->
<script lang="ts">
  import type { Effect, Effects } from '../lib/answers';
  import { withQuery } from '../lib/api';
  import type { Change } from '../lib/live.svelte';
  import { reading } from '../lib/read.svelte';
  import { t } from '../lib/texts';
  import type { Policy } from '../lib/types';
  import { datesOf } from './dates';
  import { differencesOf } from './differences';
  import Differences from './Differences.svelte';
  import { pathOf } from './requests';

  interface Props {
    policy: Policy;
    /** The parameters of the API's comparison. */
    query: Record<string, string | number | undefined>;
    shows?: (effect: Effect) => boolean;
    /** Shows only the start, as on a card. */
    isBrief?: boolean;
  }
  let { policy, query, shows = () => true, isBrief = false }: Props = $props();

  /** Today can have many cards, which must not all compare again after every write. */
  const matters = ({ entries, uids }: Change): boolean => (isBrief ? uids.has(policy.uid) : entries > 0);
  const read = reading(() => withQuery(`${pathOf(policy)}/compare`, { ...query, values: 'true' }), (answer: Effects) => answer, matters);
  // A cached comparison could be about another version.
  const list = $derived(read.askedAt > 0 ? read.value : undefined);
</script>

{#if read.problem}
  <p class="problem" role="alert">{read.problem}</p>
{:else if list}
  {const changes = $derived(differencesOf((list.effects ?? []).filter(shows), policy.policy, datesOf(policy.content).start))}
  {#if changes.length > 0}<Differences {changes} {isBrief} />{:else}<p class="quiet">{t.reading.sameTerms}</p>{/if}
  {#if list.omitted_effects}<p class="note warn">{t.review.omitted(list.omitted_effects)}</p>{/if}
{:else}
  <p class="quiet" aria-busy="true">…</p>
{/if}
