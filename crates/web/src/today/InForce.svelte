<!-- The policies that are in force at the reader's office, latest first. The list under Policies has the rest. -->
<script lang="ts">
  import type { PolicySpanList } from '../lib/answers';
  import { withQuery } from '../lib/api';
  import { directory } from '../lib/directory.svelte';
  import { reading } from '../lib/read.svelte';
  import { href } from '../lib/route.svelte';
  import { login } from '../lib/session.svelte';
  import { t } from '../lib/texts';
  import { atWall } from '../lib/time';
  import { networkDay } from '../policies/midnight';

  /** `now` is the reader's local date-time. */
  let { now }: { now: string } = $props();

  const SHOWN = 8;
  const day = $derived(networkDay(now) ?? now.slice(0, 10));
  const read = reading(() => withQuery('/v1/policy-spans', { from: day, to: day, limit: SHOWN }), (list: PolicySpanList) => list);
  const spans = $derived(read.value?.spans ?? []);
  const omitted = $derived((read.value?.total ?? 0) - spans.length);
  const office = $derived(directory.status.value?.name ?? login.now?.office_name);
</script>

<section class="in-force" aria-labelledby="in-force">
  <h2 id="in-force">{office ? t.today.inForceAt(office) : t.timeline.standings.in_force}</h2>
  {#if read.problem}<p class="problem" role="alert">{read.problem}</p>{/if}
  {#if spans.length > 0}
    <ul class="policy-links">
      {#each spans as { policy, title, disputed, from, until } (policy)}
        <li>
          <a href={href('policies', policy)}>{title}</a>
          {#if disputed}<span class="badge bad">{t.policies.disputed}</span>{/if}
          <span class="quiet">{until ? t.schedule.until(atWall(until, true)) : t.today.inForceSince(atWall(from, true))}</span>
        </li>
      {/each}
      {#if omitted > 0}<li><a class="more" href={href('list', 'now', 'current', login.now?.office ?? 'all')}>{t.calendar.more(omitted)}</a></li>{/if}
    </ul>
  {:else if read.value}
    <p class="empty">{t.today.noneInForce}</p>
  {/if}
</section>
