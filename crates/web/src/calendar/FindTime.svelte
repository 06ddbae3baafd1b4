<!-- Compares the attendees' and the rooms' schedules. Without attendees, it compares offices. -->
<script lang="ts">
  import { hasAddOns } from '../lib/build';
  import Dialog from '../lib/Dialog.svelte';
  import { t } from '../lib/texts';
  import { wall } from '../lib/time';
  import type { Invitee } from './attendees';
  import DayBar from './DayBar.svelte';
  import type { Span } from './moving';
  import RoomGrid from './RoomGrid.svelte';

  interface Props {
    span: Span;
    room: string;
    people: Invitee[];
    uid: string | undefined;
    close: () => void;
    pick: (resource: string | null, start: string) => void;
  }
  let { span, room, people, uid, close, pick }: Props = $props();
  /** The attendees' busy times come from the CalDAV server. */
  const compared = $derived(hasAddOns ? people : []);
  // svelte-ignore state_referenced_locally
  let day = $state(span.start.slice(0, 10));
</script>

<Dialog title={t.event.findTime} {close} isWide>
  <DayBar {day} go={(to) => (day = to)} />
  <RoomGrid {day} length={span.isWholeDays ? 3_600_000 : wall(span.end) - wall(span.start)} withOffices={compared.length === 0} people={compared} {uid} {room} {pick} />
</Dialog>
