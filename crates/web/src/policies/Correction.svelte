<!-- The edits that an approver made when sending a request back, compared with the author's version. -->
<script lang="ts">
  import type { EventHistory, Signature } from '../lib/answers';
  import { segment, withQuery } from '../lib/api';
  import { reading } from '../lib/read.svelte';
  import type { Policy } from '../lib/types';
  import { signer } from '../views/said';
  import Changes from './Changes.svelte';
  import { correctionIn } from './pending';
  import { t } from './texts';

  let { policy, rejection }: { policy: Policy; rejection: Signature } = $props();

  const history = reading(() => withQuery(`/v1/events/${segment(policy.uid)}/history`, { limit: 100 }), (page: EventHistory) => page.edits);
  const correction = $derived(correctionIn(history.value ?? [], rejection));
</script>

{#if correction}
  <section class="correction screen" aria-label={t.sendBack.correctedBy(signer(rejection))}>
    <p><strong>{t.sendBack.correctedBy(signer(rejection))}</strong></p>
    <Changes {policy} query={correction} shows={({ kind }) => kind === 'term'} />
  </section>
{/if}
