<!-- Rooms and offices beside each other, to find a time that fits. -->
<script lang="ts">
  import Dialog from '../lib/Dialog.svelte';
  import { t } from '../lib/texts';
  import { wall } from '../lib/time';
  import DayBar from './DayBar.svelte';
  import type { Span } from './moving';
  import RoomGrid from './RoomGrid.svelte';

  let { span, room, close, pick }: { span: Span; room: string; close: () => void; pick: (resource: string | null, start: string) => void } = $props();
  // svelte-ignore state_referenced_locally
  let day = $state(span.start.slice(0, 10));
</script>

<Dialog title={t.event.findTime} {close} isWide>
  <DayBar {day} go={(to) => (day = to)} />
  <RoomGrid {day} length={span.isWholeDays ? 3_600_000 : wall(span.end) - wall(span.start)} withOffices {room} {pick} />
</Dialog>
