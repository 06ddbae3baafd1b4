<!-- One of a policy's meetings. It can be moved or skipped for all offices, and given a room at this one. -->
<script lang="ts">
  import { untrack } from 'svelte';
  import { parentOf } from '../calendar/effective';
  import { collisionsOf, whereOf, type SavedEntry } from '../calendar/entries';
  import { describeTimes, formOf, hasTimes, spanOf, withStart } from '../calendar/form';
  import { changeMeetingRoom, moveMeeting, skipMeeting } from '../calendar/policyMeetings';
  import RoomChoice from '../calendar/RoomChoice.svelte';
  import { explain, inTurn } from '../lib/api';
  import Dialog from '../lib/Dialog.svelte';
  import { directory } from '../lib/directory.svelte';
  import ReasonField from '../lib/ReasonField.svelte';
  import { href } from '../lib/route.svelte';
  import { login } from '../lib/session.svelte';
  import { Declined } from '../lib/surprises';
  import { t } from '../lib/texts';
  import { atDay, isDay } from '../lib/time';
  import { isStale } from './requests';

  let props: { entry: SavedEntry; close: () => void } = $props();
  const { entry, close } = untrack(() => ({ ...props }));
  const id = $props.id();

  const { occurrence } = entry;
  const policyId = parentOf(occurrence.master)!;
  const shown = formOf(entry, occurrence.event);
  // The room that the policy names is not this office's to release.
  const booked = entry.bookings.find(({ office, resource }) => office === login.now?.office && resource !== occurrence.master['fasti:partOf']?.room)?.resource ?? '';
  let [day, time, room] = $state([shown.startDay, shown.startTime, booked]);
  let reason = $state<string>();
  let problem = $state<string | null>(null);
  let isBusy = $state(false);

  async function act(event: Event, action: () => Promise<void>) {
    event.preventDefault();
    [isBusy, problem] = [true, null];
    await inTurn(action).then(close, (error: unknown) => error instanceof Declined || (problem = isStale(error) ? t.policies.stale : explain(error)));
    isBusy = false;
  }

  async function move() {
    const moved = isDay(day) && withStart(shown, day, time);
    if (!moved || !hasTimes(moved)) throw new Error(t.event.wrong.times);
    await moveMeeting(occurrence, spanOf(moved), 'one', reason);
  }

  const skip = () => skipMeeting(occurrence, reason, t.review.skipped(shown.title, atDay(entry.start)));
  const book = () => changeMeetingRoom(occurrence, booked, room);
</script>

<Dialog title={entry.title} {close}>
  <p>{[describeTimes(shown), whereOf(entry) || shown.place].filter(Boolean).join(' · ')}</p>
  {#each collisionsOf(entry) as text (text)}<p class="note warn">{text}</p>{/each}
  <p class="quiet">{t.review.requiredBy(policyId)} <a href={href('policies', policyId)}>{t.event.openPolicy}</a></p>
  {#if login.mayEdit}
    <form class="meeting-action" aria-labelledby="{id}-move" onsubmit={(event) => act(event, move)}>
      <h3 id="{id}-move">{t.review.forAllOffices}</h3>
      <input type="date" aria-label={t.event.begins} required bind:value={day} />
      <input type="time" aria-label={t.event.beginsAt} required bind:value={time} />
      <ReasonField bind:reason />
      <button disabled={isBusy || (day === shown.startDay && time === shown.startTime)}>{t.meeting.move}</button>
      <button type="button" class="danger" disabled={isBusy} onclick={(event) => act(event, skip)}>{t.review.skip}</button>
    </form>
  {/if}
  {#if login.mayEdit && directory.rooms.length > 0}
    <form class="meeting-action" aria-labelledby="{id}-room" onsubmit={(event) => act(event, book)}>
      <h3 id="{id}-room">{t.review.forThisOffice}</h3>
      <div class="grows"><RoomChoice bind:room uid={occurrence.uid} span={entry} series={shown} master={occurrence.master} /></div>
      <button disabled={isBusy || room === booked}>{t.review.saveRoom}</button>
    </form>
  {/if}
  {#if problem}<p class="problem" role="alert">{problem}</p>{/if}
</Dialog>
