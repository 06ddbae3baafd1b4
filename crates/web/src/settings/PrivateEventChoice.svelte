<!-- Chooses one of a user's private or confidential events by its time. The node gives none of their text. -->
<script lang="ts">
  import type { PrivateEvent, PrivateEventList, User, UserList } from '../lib/answers';
  import { explain, get, segment } from '../lib/api';
  import { reading } from '../lib/read.svelte';
  import { atWall, readersZone } from '../lib/time';
  import type { Chosen } from './EventChoice.svelte';
  import { t } from './texts';

  let { chosen = $bindable() }: { chosen: Chosen | null } = $props();
  const id = $props.id();

  const current = reading(() => '/v1/users', (list: UserList) => list.users, () => false);
  const removed = reading(() => '/v1/users?removed=true', (list: UserList) => list.users, () => false);
  let userId = $state('');
  /** Newest first. Null until the node has answered for the chosen user. */
  let events = $state.raw<PrivateEvent[] | null>(null);
  let problem = $state<string | null>(null);

  /** The node audits each listing, so it is read once for each choice, and is not cached. */
  async function chooseUser(wanted: string) {
    userId = wanted;
    chosen = events = problem = null;
    try {
      const list = await get<PrivateEventList>(`/v1/users/${segment(wanted)}/private-events`);
      if (userId === wanted) events = list.events.reverse();
    } catch (error) {
      if (userId === wanted) problem = explain(error);
    }
  }

  function describe({ start, time_zone, all_day, recurs }: PrivateEvent): string {
    if (!start) return t.holds.undated;
    const time = [atWall(start, all_day), time_zone !== readersZone && time_zone].filter(Boolean).join(' ');
    return recurs ? t.holds.series(time) : time;
  }

  function chooseEvent(uid: string) {
    chosen = { uid, title: describe(events!.find((event) => event.uid === uid)!) };
  }
</script>

{#snippet options(users: User[])}
  {#each users as user (user.id)}<option value={user.id}>{user.removed ? user.author : user.name}</option>{/each}
{/snippet}

<label for="{id}-user">{t.holds.owner}</label>
<select id="{id}-user" required bind:value={() => userId, chooseUser}>
  <option value="" disabled></option>
  {@render options(current.value ?? [])}
  {#if removed.value?.length}<optgroup label={t.handOver.removed}>{@render options(removed.value)}</optgroup>{/if}
</select>
{#if problem ?? current.problem}<p class="problem" role="alert">{problem ?? current.problem}</p>{/if}
<p class="quiet" role="status">{events?.length === 0 ? t.holds.noPrivate : t.holds.textHidden}</p>
{#if events?.length}
  <label for="{id}-event">{t.holds.start}</label>
  <select id="{id}-event" required bind:value={() => chosen?.uid ?? '', chooseEvent}>
    <option value="" disabled></option>
    {#each events as event (event.uid)}<option value={event.uid}>{describe(event)}</option>{/each}
  </select>
{/if}
