<!-- Edits a policy's recurring meeting, and previews the wording that approvers will read. -->
<script lang="ts">
  import { untrack } from 'svelte';
  import RoomOptions from '../calendar/RoomOptions.svelte';
  import { directory } from '../lib/directory.svelte';
  import { t } from '../lib/texts';
  import { atWall, firstDayOfWeek, isDay, readersZone } from '../lib/time';
  import { CUSTOM, FREQUENCIES, ORDINALS, describeMeeting, isTime, newMeeting, storedMeeting, type MeetingForm } from './meeting';
  import { WEEKDAYS } from './rrule';
  import { weekdayName, weekdayOn } from './schedule';

  let { meeting = $bindable(), first }: { meeting: MeetingForm | null; first: string } = $props();
  const id = $props.id();

  const MINUTES_MAX = 24 * 60;
  const weekdays = [...WEEKDAYS.slice(firstDayOfWeek), ...WEEKDAYS.slice(0, firstDayOfWeek)];
  const zones = [...new Set([...Intl.supportedValuesOf('timeZone'), 'UTC', untrack(() => meeting?.zone) ?? readersZone, readersZone])].sort();
  const days = $derived(meeting?.days.length ? meeting.days : isDay(first) ? [weekdayOn(first)] : []);

  /** Unchecking the box by accident loses nothing. */
  let removed: MeetingForm | null = null;
  function toggle() {
    [meeting, removed] = [meeting ? null : (removed ?? newMeeting(first)), meeting];
  }
</script>

<fieldset>
  <legend><label><input type="checkbox" checked={meeting !== null} onchange={toggle} /> {t.terms.meeting}</label></legend>
  {#if meeting}
    <div class="grid">
      <div><label for="{id}-time">{t.terms.startTime}</label><input id="{id}-time" type="time" bind:value={meeting.time} required /></div>
      <div><label for="{id}-length">{t.terms.minutes}</label><input id="{id}-length" type="number" min="1" max={MINUTES_MAX} bind:value={meeting.minutes} required /></div>
      <div class="wide">
        <label for="{id}-zone">{t.terms.zone}</label>
        <select id="{id}-zone" bind:value={meeting.zone}>{#each zones as zone (zone)}<option value={zone}>{zone.replaceAll('_', ' ')}</option>{/each}</select>
      </div>
      <div>
        <label for="{id}-repeat">{t.event.repeats}</label>
        <select id="{id}-repeat" bind:value={meeting.frequency}>
          {#each FREQUENCIES as frequency (frequency)}<option value={frequency}>{t.schedule.frequencies[frequency]![0]}</option>{/each}
          {#if meeting.rule !== ''}<option value={CUSTOM}>{t.terms.custom}</option>{/if}
        </select>
      </div>
      {#if meeting.frequency !== CUSTOM}
        <div><label for="{id}-interval">{t.terms.interval(t.schedule.frequencies[meeting.frequency]![1])}</label><input id="{id}-interval" type="number" min="1" bind:value={meeting.interval} required /></div>
      {/if}
      {#if meeting.frequency === 'WEEKLY'}
        <div class="wide weekday-buttons" role="group" aria-label={t.terms.weekdays}>
          {#each weekdays as day (day)}
            <button type="button" aria-pressed={days.includes(day)} disabled={days.join() === day} onclick={() => (meeting!.days = WEEKDAYS.filter((other) => days.includes(other) !== (other === day)))}>{weekdayName(day, 'short')}</button>
          {/each}
        </div>
      {:else if meeting.frequency === 'MONTHLY'}
        <div>
          <label for="{id}-nth">{t.terms.week}</label>
          <select id="{id}-nth" bind:value={meeting.nth}>
            <option value="">{t.terms.sameDate}</option>
            {#each ORDINALS as nth (nth)}<option value={nth}>{t.schedule.ordinals[nth]}</option>{/each}
          </select>
        </div>
        {#if meeting.nth !== ''}
          <div>
            <label for="{id}-weekday">{t.terms.weekday}</label>
            <select id="{id}-weekday" bind:value={meeting.weekday}>{#each weekdays as day (day)}<option value={day}>{weekdayName(day)}</option>{/each}</select>
          </div>
        {/if}
      {/if}
      <div class="wide"><label for="{id}-name">{t.terms.meetingName}</label><input id="{id}-name" placeholder={t.terms.sameAsPolicy} bind:value={meeting.title} autocomplete="off" /></div>
      {#if directory.rooms.length > 0}
        <div class="wide">
          <label for="{id}-room">{t.event.room}</label>
          <select id="{id}-room" name="room" bind:value={meeting.room}>
            <RoomOptions rooms={directory.rooms} chosen={meeting.room} />
          </select>
        </div>
      {/if}
    </div>
    {#if meeting.except.length > 0}
      <div class="choices">
        {t.terms.skipped}
        {#each meeting.except as day (day)}
          <button type="button" class="small" aria-label="{t.event.restore}: {atWall(day, true)}" onclick={() => (meeting!.except = meeting!.except.filter((other) => other !== day))}>{atWall(day, true)} ✕</button>
        {/each}
      </div>
    {/if}
    <p class="note" role="status">{isTime(meeting.time) ? describeMeeting(storedMeeting(meeting, first), first) : t.event.wrong.times}</p>
  {/if}
</fieldset>
