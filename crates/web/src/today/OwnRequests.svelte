<!-- The user's own proposals that await approval. Nothing is shown if there are none. -->
<script lang="ts">
  import type { Policy } from '../lib/answers';
  import { withQuery } from '../lib/api';
  import { directory } from '../lib/directory.svelte';
  import { reading } from '../lib/read.svelte';
  import { href } from '../lib/route.svelte';
  import { login } from '../lib/session.svelte';
  import { t } from '../lib/texts';
  import { atMoment } from '../lib/time';

  const PROPOSALS_MAX = 200;
  const proposals = reading(
    () => login.isUser && login.mayEdit && withQuery('/v1/policies', { proposed: 'true', limit: PROPOSALS_MAX }),
    (page: { policies: Policy[]; next?: string }) => page,
  );

  const requests = $derived(
    (proposals.value?.policies ?? []).flatMap(({ policy, title, proposed, changed_by = [] }) => {
      const own = [...proposed.flatMap(({ by }) => by), ...changed_by].find(directory.isOwn);
      return own ? { policy, title, time: own.time } : [];
    }),
  );
  const isCut = $derived(proposals.value?.next !== undefined);
</script>

{#if requests.length > 0 || isCut || proposals.problem}
  <section class="own-requests" aria-labelledby="own-requests">
    <h2 id="own-requests">{t.today.ownRequests}</h2>
    {#if proposals.problem}<p class="problem" role="alert">{proposals.problem}</p>{/if}
    {#if requests.length > 0}
      <ul class="policy-links">
        {#each requests as { policy, title, time } (policy)}
          <li><a href={href('policies', policy, 'review')}>{title || policy}</a> <time class="quiet">{atMoment(time)}</time></li>
        {/each}
      </ul>
    {/if}
    {#if isCut}<p class="quiet">{t.calendar.incomplete} <a href={href('list', 'now', 'pending')}>{t.frame.show}</a></p>{/if}
  </section>
{/if}
