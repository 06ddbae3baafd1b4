<!-- Chooses the policy to watch. If there are too many for a list, a search fills it. -->
<script lang="ts">
  import type { Policy, Reach } from '../lib/answers';
  import { withQuery } from '../lib/api';
  import { reading } from '../lib/read.svelte';
  import { t } from '../lib/texts';
  import type { CalendarEvent } from '../lib/types';
  import { uniqueBy } from '../lib/unique';
  import { words } from '../texts/network';

  let { uid, reach, choose }: { uid: string | undefined; reach: Reach | undefined; choose: (uid: string) => void } = $props();
  const LISTED_MAX = 100;
  const id = $props.id();

  let search = $state('');
  const listed = reading(() => withQuery('/v1/policies', { limit: LISTED_MAX }), (page: { policies: Policy[]; next?: string }) => page);
  const found = reading(
    () => search.trim() && withQuery('/v1/search', { words: search.trim() }),
    ({ events }: { events: { uid: string; event: CalendarEvent }[] }) => events.filter(({ event }) => event['fasti:policy']).map(({ uid, event }) => ({ uid, title: event.title ?? '' })),
  );
  const options = $derived.by(() => {
    const policies = (search.trim() ? found.value : listed.value?.policies) ?? [];
    return uniqueBy([...policies, ...(reach ? [reach] : [])], 'uid').sort((a, b) => a.title.localeCompare(b.title));
  });
</script>

<div class="choice">
  <label for={id}>{words.watch}</label>
  {#if listed.value?.next}<input type="search" aria-label={words.search} placeholder={t.search.label} bind:value={search} />{/if}
  <select {id} value={uid ?? ''} onchange={({ currentTarget }) => choose(currentTarget.value)}>
    <option value="">{words.noPolicy}</option>
    {#each options as policy (policy.uid)}<option value={policy.uid}>{policy.title || policy.uid}</option>{/each}
  </select>
</div>
