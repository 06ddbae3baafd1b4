<!-- Chooses the policy to watch. If there are too many for a list, a search fills it. -->
<script lang="ts">
  import type { Policy, Reach } from '../lib/answers';
  import { get, segment, withQuery } from '../lib/api';
  import { reading } from '../lib/read.svelte';
  import { t } from '../lib/texts';
  import type { CalendarEvent } from '../lib/types';
  import { uniqueBy } from '../lib/unique';
  import { words } from '../texts/network';

  type Option = Pick<Policy, 'uid' | 'title'> & Partial<Pick<Policy, 'stage' | 'change_pending'>>;

  let { uid, reach, choose }: { uid: string | undefined; reach: Reach | undefined; choose: (uid: string) => void } = $props();
  const LISTED_MAX = 100;
  const id = $props.id();

  let search = $state('');
  const listed = reading(() => withQuery('/v1/policies', { limit: LISTED_MAX }), (page: { policies: Policy[]; next?: string }) => page);
  const found = reading(
    () => search.trim() && withQuery('/v1/search', { words: search.trim(), version: 'working' }),
    (policies: Policy[]) => policies,
    undefined,
    undefined,
    searchPolicies,
  );
  const options = $derived.by(() => {
    const policies = (search.trim() ? found.value : listed.value?.policies) ?? [];
    return uniqueBy<Option>([...policies, ...(reach ? [reach] : [])], 'uid').sort((a, b) => a.title.localeCompare(b.title));
  });

  /** A search returns events, which have no stage. */
  async function searchPolicies(path: string, signal: AbortSignal): Promise<string> {
    const { events } = await get<{ events: { uid: string; event: CalendarEvent }[] }>(path, signal);
    const matches = events.filter(({ event }) => event['fasti:policy']);
    const policies = await Promise.all(matches.map((match) => get<Policy>(`/v1/policies/${segment(match.uid)}`, signal)));
    return JSON.stringify(policies);
  }

  /** The title is the working copy's, so it is marked unless it is adopted. */
  function labelOf(policy: Option): string {
    const { stage } = policy;
    const marks: string[] = [];
    if (stage && stage !== 'published' && stage !== 'approved') marks.push(t.policies.stages[stage]);
    if (policy.change_pending) marks.push(t.policies.changed);

    const title = policy.title || policy.uid;
    return marks.length > 0 ? `${title} (${marks.join(', ')})` : title;
  }
</script>

<div class="choice">
  <label for={id}>{words.watch}</label>
  {#if listed.value?.next}<input type="search" aria-label={words.search} placeholder={t.search.label} bind:value={search} />{/if}
  <select {id} value={uid ?? ''} onchange={({ currentTarget }) => choose(currentTarget.value)}>
    <option value="">{words.noPolicy}</option>
    {#each options as policy (policy.uid)}<option value={policy.uid}>{labelOf(policy)}</option>{/each}
  </select>
</div>
