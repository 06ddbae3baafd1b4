<!-- The effect of an approval: the changed terms, and the sign-offs that offices will owe. -->
<script lang="ts">
  import type { PolicyReview } from '../lib/answers';
  import { directory } from '../lib/directory.svelte';
  import { reading } from '../lib/read.svelte';
  import { href } from '../lib/route.svelte';
  import { t } from '../lib/texts';
  import { atMoment, atWall, isDay } from '../lib/time';
  import type { Policy } from '../lib/types';
  import { signer } from '../views/said';
  import { adoptedOf } from './amendments';
  import { differences } from './differences';
  import Differences from './Differences.svelte';
  import { pathOf } from './requests';
  import { listOf } from './schedule';

  let { policy }: { policy: Policy } = $props();
  const id = $props.id();

  const adopted = $derived(policy.changed ? adoptedOf(policy)?.content : undefined);
  const changes = $derived(adopted ? differences(adopted, policy.content) : []);
  const isCancellation = $derived(policy.content.status === 'cancelled' && adopted?.status !== 'cancelled');
  const replaces = $derived(policy.content['fasti:policy']?.replaces);
  const review = reading(() => directory.hasLevel2 && `${pathOf(policy)}/review`, (answer: PolicyReview) => answer);
  const groups = $derived.by(() => {
    const byDueDate: Record<string, PolicyReview['sign_offs']> = {};
    for (const owed of review.value?.sign_offs ?? []) (byDueDate[`${owed.request} ${owed.due}`] ??= []).push(owed);
    return Object.values(byDueDate);
  });
</script>

<section class="changes screen" aria-labelledby={id}>
  <h2 {id}>{!adopted ? t.reading.onApproval : policy.approved.length > 0 ? t.policies.differences : t.policies.changed}</h2>
  {#if adopted}
    {#if policy.changed_by?.length}
      <p>{(isCancellation ? t.policies.cancellationBy : t.policies.changeBy)(listOf(policy.changed_by.map((by) => `${signer(by)}, ${atMoment(by.time)}`)))}</p>
    {/if}
    {#if changes.length > 0}<Differences {changes} />{:else}<p>{t.reading.sameTerms}</p>{/if}
    <p><a href={href('policies', policy.policy, 'proposed')}>{t.reading.readProposed}</a></p>
    {#if directory.hasLevel2}<h3>{t.reading.onApproval}</h3>{/if}
  {/if}
  {#if typeof replaces === 'string' && replaces !== adopted?.['fasti:policy']?.replaces}<p>{t.authoring.replacing(replaces)}</p>{/if}
  {#if review.problem}<p class="problem" role="alert">{review.problem}</p>{/if}
  {#if review.value?.version === policy.version}
    {#each groups as group, index (index)}
      {@const { request, due, overdue } = group[0]!}
      <p>
        {t.reading.owed(listOf(group.map(({ name }) => name)), atWall(due, true))}
        <span class="quiet">{isDay(request) ? t.timeline.amendment(atWall(request, true)) : t.timeline.original}</span>
        {#if overdue}<span class="badge bad">{t.reading.alreadyOverdue}</span>{/if}
      </p>
    {:else}<p>{t.reading.noneOwed}</p>{/each}
  {/if}
</section>
