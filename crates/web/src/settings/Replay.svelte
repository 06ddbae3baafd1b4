<!-- What to deliver again to a system: its failed deliveries, or everything since a day. -->
<script lang="ts">
  import type { ReplayResult } from '../lib/answers';
  import { explain, post, segment } from '../lib/api';
  import Dialog from '../lib/Dialog.svelte';
  import { notices } from '../lib/notices.svelte';
  import { t } from '../lib/texts';
  import { dayAfter, localNow } from '../lib/time';
  import type { Subscription } from '../lib/types';

  let { system, done }: { system: Subscription; done: () => void } = $props();
  // svelte-ignore state_referenced_locally
  let what = $state<'dead' | 'since' | 'all'>(system.dead > 0 ? 'dead' : 'since');
  let since = $state(dayAfter(localNow(), -1));
  let problem = $state<string | null>(null);

  async function replay(event: SubmitEvent) {
    event.preventDefault();
    const body = { dead: {}, since: { since }, all: { since: 'beginning' } }[what];
    try {
      const { events } = await post<ReplayResult>(`/v1/subscriptions/${segment(system.name)}/replay`, body);
      notices.tell(events ? t.systems.resends(system.name, events.count, events.more) : t.systems.deliversAgain(system.name));
      done();
    } catch (error) {
      problem = explain(error);
    }
  }
</script>

<Dialog title={t.systems.againTo(system.name)} close={done}>
  <form onsubmit={replay}>
    {#if system.dead > 0}<p><label><input type="radio" bind:group={what} value="dead" /> {t.systems.whatDead(system.dead)}</label></p>{/if}
    <p>
      <label><input type="radio" bind:group={what} value="since" /> {t.systems.whatSince}</label>
      <input type="date" aria-label={t.calendar.day} bind:value={since} required={what === 'since'} disabled={what !== 'since'} />
    </p>
    <p><label><input type="radio" bind:group={what} value="all" /> {t.systems.whatAll}</label></p>
    <p class="quiet">{t.systems.newest}</p>
    {#if problem}<p class="problem" role="alert">{problem}</p>{/if}
    <div class="buttons"><button class="primary">{t.systems.deliverAgain}</button></div>
  </form>
</Dialog>
