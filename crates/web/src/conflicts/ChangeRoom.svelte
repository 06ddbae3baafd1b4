<!-- Links a displaced booking to the control that sets its room. Only a policy's form can change the room that the policy names. -->
<script lang="ts">
  import { requestEditor } from '../calendar/editorRequest';
  import { isPolicyMeeting, parentOf } from '../calendar/effective';
  import { segment } from '../lib/api';
  import { directory } from '../lib/directory.svelte';
  import { reading } from '../lib/read.svelte';
  import { href } from '../lib/route.svelte';
  import { t } from '../lib/texts';
  import type { CalendarEvent, Conflict } from '../lib/types';

  /** `link` opens the event in the calendar. A meeting is read only once its card `isNear` the screen. */
  let { conflict, link, isNear }: { conflict: Conflict; link: string; isNear: boolean } = $props();

  const { uid = '', card, resource } = $derived(conflict);
  const meeting = reading(() => isPolicyMeeting(uid) && isNear && `/v1/events/${segment(uid)}`, (event: CalendarEvent) => event);

  const target = $derived.by(() => {
    const event = { address: link, id: uid };
    if (!isPolicyMeeting(uid) || meeting.problem) return event;
    if (!meeting.value) return undefined;

    const namedRoom = directory.rooms.find(({ id }) => id === meeting.value!['fasti:partOf']?.room);
    if (!namedRoom || namedRoom.name !== resource) return event;

    const policy = parentOf(meeting.value)!;
    const day = (card?.recurrence_id ?? meeting.value.start!).slice(0, 10);
    return { address: href('policies', policy, day), id: policy };
  });
</script>

{#if target}<a class="button" href={target.address} onclick={() => requestEditor(target.id)}>{t.needs.otherRoom}</a>{/if}
