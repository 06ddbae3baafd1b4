<!-- All rooms on one day. -->
<script lang="ts">
  import { directory } from '../lib/directory.svelte';
  import { dayOfBooking } from '../lib/rooms';
  import { route } from '../lib/route.svelte';
  import { login } from '../lib/session.svelte';
  import { t } from '../lib/texts';
  import { isDay, localNow, unwall, wall } from '../lib/time';
  import DayBar from './DayBar.svelte';
  import { drafts } from './drafts.svelte';
  import RoomDialog from './RoomDialog.svelte';
  import RoomGrid from './RoomGrid.svelte';

  const HOUR = 3_600_000;
  const day = $derived(isDay(route.parts[1]) ? route.parts[1] : localNow().slice(0, 10));
  let isAdding = $state(false);

  function pick(room: string | null, start: string) {
    if (!login.mayBook) return;
    drafts.begin({ start, end: unwall(wall(start) + HOUR), isWholeDays: false }, room ?? undefined);
    route.go('calendar', 'day', start.slice(0, 10));
  }
</script>

<header class="bar">
  <h1>{t.rooms.title}</h1>
  <DayBar {day} go={(to) => route.go('rooms', to)} />
  {#if login.mayEdit}<button type="button" onclick={() => (isAdding = true)}>{t.rooms.new}</button>{/if}
</header>
<RoomGrid {day} length={HOUR / 2} {pick} open={(it) => route.go('calendar', 'day', dayOfBooking(it, directory.rooms), it.uid, ...(it.occurrence === '' ? [] : [it.occurrence]))} />
{#if isAdding}<RoomDialog close={() => (isAdding = false)} />{/if}
