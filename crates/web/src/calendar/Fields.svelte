<!-- What an event is made of. -->
<script lang="ts">
  import { DEFAULT_CALENDAR, directory } from '../lib/directory.svelte';
  import { login } from '../lib/session.svelte';
  import { t } from '../lib/texts';
  import { firstDayOfWeek, isDay, readersZone } from '../lib/time';
  import type { CalendarEvent } from '../lib/types';
  import AttendeeField from './AttendeeField.svelte';
  import type { Invitee } from './attendees';
  import FindTime from './FindTime.svelte';
  import { hasTimes, inZone, spanOf, withStart, type Form } from './form';
  import OutsiderNote from './OutsiderNote.svelte';
  import { DAYS, alignedTo, describeNth, nthsOf, weekdayName, weekdayOf } from './recurrence';
  import ReminderSelect from './ReminderSelect.svelte';
  import RoomChoice from './RoomChoice.svelte';
  import TimeFields from './TimeFields.svelte';

  interface Props {
    form: Form;
    /** The event that has it already. */
    uid?: string | undefined;
    master?: CalendarEvent | undefined;
    /** The people whom Find a time lists besides the attendees. */
    organizer?: Invitee | undefined;
    /** Whether it is about one of a series: calendar, rules and privacy are the series' own. */
    isOne?: boolean;
    /** Whether to begin with the title. */
    isNew?: boolean;
  }
  let { form = $bindable(), uid, master, organizer, isOne = false, isNew = false }: Props = $props();
  const id = $props.id();

  const weekdays = [...DAYS.slice(firstDayOfWeek), ...DAYS.slice(0, firstDayOfWeek)];
  const { calendars } = $derived(directory);
  const firstDay = $derived(inZone(form, readersZone, form.zone).startDay);
  const onDays = $derived(form.repeat.days.length > 0 ? form.repeat.days : [weekdayOf(firstDay)]);
  const known = $derived(calendars.some((it) => it.id === form.calendar) || form.calendar === '' ? calendars : [...calendars, { id: form.calendar, title: directory.calendarName(form.calendar) }]);

  function update(next: Form) {
    form = isNew && isDay(next.startDay) ? { ...next, repeat: alignedTo(next.repeat, inZone(next, readersZone, next.zone).startDay) } : next;
  }
  function pick(day: string, time: string) {
    update(withStart(form, day, time));
  }
  function chooseNth(nth: number) {
    form.repeat = { ...form.repeat, nth: nth || undefined, days: nth ? [weekdayOf(firstDay)] : [] };
  }
  function toggleDay(day: string) {
    form.repeat.days = DAYS.filter((it) => onDays.includes(it) !== (it === day));
  }
  /** After the click that opened it has had its say about the focus. */
  const focused = (title: HTMLElement) => {
    if (isNew) setTimeout(() => title.focus());
  };
  const span = $derived(hasTimes(form) && spanOf(form).end > spanOf(form).start ? spanOf(form) : null);

  let isFinding = $state(false);
  const people = $derived([organizer ?? directory.me ?? [], form.attendees].flat());
</script>

<fieldset class="fields">
  <legend class="hidden">{t.event.event}</legend>
  <textarea {@attach focused} class="title" rows="1" aria-label={t.event.title} placeholder={t.event.title} bind:value={form.title}
    onkeydown={(event) => { if (event.key === 'Enter') { event.preventDefault(); event.currentTarget.form?.requestSubmit(); } }}></textarea>

  <TimeFields {form} {isOne} {update} />

  {#if !isOne}
    <div class="pair">
      <label for="{id}-repeat">{t.event.repeats}</label>
      <select id="{id}-repeat" bind:value={form.repeat.frequency} onchange={() => form.repeat.nth && chooseNth(0)}>
        {#each ['never', 'daily', 'weekly', 'monthly', 'yearly'] as const as frequency (frequency)}<option value={frequency}>{t.event[frequency]}</option>{/each}
        {#if form.repeat.frequency === 'other'}<option value="other">{t.event.own}</option>{/if}
      </select>
    </div>
    {#if form.repeat.frequency !== 'never' && form.repeat.frequency !== 'other'}
      <div class="repeat">
        <label>{t.event.every} <input type="number" min="1" max="99" bind:value={form.repeat.interval} /> {t.event.units[form.repeat.frequency]}</label>
        {#if form.repeat.frequency === 'weekly'}
          <div class="weekdays" role="group" aria-label={t.event.on}>
            {#each weekdays as day (day)}
              <button type="button" aria-pressed={onDays.includes(day)} disabled={onDays.join() === day} onclick={() => toggleDay(day)}>{weekdayName(day)}</button>
            {/each}
          </div>
        {:else if form.repeat.frequency === 'monthly' && isDay(firstDay)}
          <select aria-label={t.event.monthlyPattern} value={form.repeat.nth ?? 0} onchange={({ currentTarget }) => chooseNth(Number(currentTarget.value))}>
            <option value={0}>{t.terms.sameDate}</option>
            {#each new Set([...nthsOf(firstDay), form.repeat.nth ?? []].flat()) as nth (nth)}
              <option value={nth}>{t.schedule.onWeekdays(t.event.monthly, describeNth(nth, nth === form.repeat.nth ? form.repeat.days[0]! : weekdayOf(firstDay)))}</option>
            {/each}
          </select>
        {/if}
        <label>{t.event.until} <input type="date" min={form.startDay} bind:value={form.repeat.until} /></label>
      </div>
    {/if}
  {/if}

  {#if isOne}
    <p class="quiet">{t.meeting.seriesOnly}</p>
  {:else}
    <AttendeeField attendees={form.attendees} bind:words={form.typedGuest} update={(attendees) => (form.attendees = attendees)} />
    <OutsiderNote attendees={form.attendees} />
  {/if}
  {#if directory.rooms.length > 0}
    <RoomChoice bind:room={form.room} {uid} {span} {isOne} series={isOne ? undefined : form} {master} {pick} />
  {/if}
  <button type="button" class="small" disabled={!span} onclick={() => (isFinding = true)}>{t.event.findTime}</button>

  {#if !isOne && known.length > 1}
    <div class="pair">
      <label for="{id}-calendar">{t.event.calendar}</label>
      <select id="{id}-calendar" bind:value={form.calendar}>
        {#each known as it (it.id)}<option value={it.id === DEFAULT_CALENDAR ? '' : it.id}>{it.title}</option>{/each}
      </select>
    </div>
  {/if}
  <input aria-label={t.event.place} placeholder={t.event.place} bind:value={form.place} autocomplete="off" />
  {#if !isOne}<input inputmode="url" aria-label={t.meeting.link} placeholder={t.meeting.link} bind:value={form.link} autocomplete="off" />{/if}
  <textarea rows="3" aria-label={t.event.notes} placeholder={t.event.notes} bind:value={form.notes}></textarea>
  {#if !isOne}
    <div class="pair">
      <label for="{id}-reminder">{t.meeting.reminder}</label>
      <ReminderSelect id="{id}-reminder" minutes={form.reminder} choose={(minutes) => (form.reminder = minutes)} />
    </div>
    <div class="pair">
      <label for="{id}-privacy">{t.event.others}</label>
      <select id="{id}-privacy" bind:value={form.privacy}>
        <option value="public">{t.event.all}</option>
        <option value="private">{t.event.busy}</option>
        <option value="secret">{t.event.secret}</option>
      </select>
    </div>
    {#if form.privacy !== 'public'}
      {#if !login.isUser || directory.status.value?.private_visibility === 'office'}<p class="note">{t.meeting.officeSees}</p>{/if}
      {#if form.attendees.length > 0}<p class="note">{t.meeting.privateGuests}</p>{/if}
    {/if}
  {/if}
  <label class="check"><input type="checkbox" bind:checked={form.isTentative} /> {t.event.tentative}</label>
</fieldset>
{#if isFinding && span}
  <FindTime {span} {people} {uid} room={form.room} close={() => (isFinding = false)}
    pick={(room, start) => {
      isFinding = false;
      form.room = room ?? form.room;
      pick(start.slice(0, 10), start.slice(11, 16));
    }}
  />
{/if}
