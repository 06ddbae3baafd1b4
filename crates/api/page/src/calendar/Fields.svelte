<!-- What an event is made of. Each field calls `changed` once its reader is done with it. -->
<script lang="ts">
  import { DEFAULT_CALENDAR, directory } from '../lib/directory.svelte';
  import { t } from '../lib/texts';
  import { DAY, atWall, firstDayOfWeek, isDay, readersZone, unwall, wall } from '../lib/time';
  import { hasTimes, spanOf, withStart, type Form } from './form';
  import { DAYS, weekdayName } from './recurrence';
  import RoomChoice from './RoomChoice.svelte';

  interface Props {
    form: Form;
    /** The event that has it already. */
    uid?: string | undefined;
    /** Where it was made, if that isn't the reader's zone. */
    madeIn?: { zone: string; start: string } | null;
    /** Whether it is about one of a series: calendar, rules and privacy are the series' own. */
    isOne?: boolean;
    isLocked?: boolean;
    /** Whether to begin with the title. */
    isNew?: boolean;
    changed?: () => void;
  }
  let { form = $bindable(), uid, madeIn = null, isOne = false, isLocked = false, isNew = false, changed = () => {} }: Props = $props();
  const id = $props.id();

  const weekdays = [...DAYS.slice(firstDayOfWeek), ...DAYS.slice(0, firstDayOfWeek)];
  const { calendars } = $derived(directory);
  const onDays = $derived(form.repeat.days.length > 0 ? form.repeat.days : [DAYS[new Date(wall(madeIn?.start ?? form.startDay)).getUTCDay()]!]);
  const known = $derived(calendars.some((it) => it.id === form.calendar) || form.calendar === '' ? calendars : [...calendars, { id: form.calendar, title: directory.calendarName(form.calendar) }]);

  const start = (day: string, time: string) => {
    if (!isDay(day) || time === '') return;
    form = withStart(form, day, time);
  };
  function toggleWhole() {
    form.isWholeDays = !form.isWholeDays;
    if (form.isWholeDays || span) return changed();
    const hour = unwall(wall(`${form.startDay}T${form.startTime}`) + DAY / 24);
    [form.endDay, form.endTime] = [hour.slice(0, 10), hour.slice(11, 16)];
    changed();
  }
  function toggleDay(day: string) {
    form.repeat.days = DAYS.filter((it) => onDays.includes(it) !== (it === day));
    changed();
  }
  /** After the click that opened it has had its say about the focus. */
  const focused = (title: HTMLElement) => {
    if (isNew) setTimeout(() => title.focus());
  };
  const span = $derived(hasTimes(form) && spanOf(form).end > spanOf(form).start ? spanOf(form) : null);
</script>

<fieldset class="fields" disabled={isLocked}>
  <legend class="hidden">{t.event.event}</legend>
  <textarea {@attach focused} class="title" rows="1" aria-label={t.event.title} placeholder={t.event.title} bind:value={form.title}
    onkeydown={(event) => { if (event.key === 'Enter') { event.preventDefault(); event.currentTarget.form?.requestSubmit(); } }}
    onchange={changed}></textarea>

  <!-- Browsers call a time changed while it is still being typed: it counts once it is left. -->
  <div class="pair">
    <label for="{id}-start">{t.event.begins}</label>
    <div class="when">
      <input id="{id}-start" type="date" value={form.startDay} onchange={(it) => start(it.currentTarget.value, form.startTime)} onblur={changed} required />
      {#if !form.isWholeDays}
        <input type="time" aria-label={t.event.beginsAt} value={form.startTime} onchange={(it) => start(form.startDay, it.currentTarget.value)} onblur={changed} required />
      {/if}
    </div>
  </div>
  <div class="pair">
    <label for="{id}-end">{form.isWholeDays ? t.event.lastDay : t.event.ends}</label>
    <div class="when">
      <input id="{id}-end" type="date" bind:value={form.endDay} onblur={changed} required />
      {#if !form.isWholeDays}<input type="time" aria-label={t.event.endsAt} bind:value={form.endTime} onblur={changed} required />{/if}
    </div>
  </div>
  <label class="check"><input type="checkbox" checked={form.isWholeDays} onchange={toggleWhole} /> {t.event.wholeDays}</label>
  {#if madeIn}<p class="quiet">{t.event.zone(readersZone)} {t.event.otherZone(madeIn.zone, atWall(madeIn.start))}</p>{/if}

  {#if !isOne}
    <div class="pair">
      <label for="{id}-repeat">{t.event.repeats}</label>
      <select id="{id}-repeat" bind:value={form.repeat.frequency} onchange={changed}>
        {#each ['never', 'daily', 'weekly', 'monthly', 'yearly'] as const as frequency (frequency)}<option value={frequency}>{t.event[frequency]}</option>{/each}
        {#if form.repeat.frequency === 'other'}<option value="other">{t.event.own}</option>{/if}
      </select>
    </div>
    {#if form.repeat.frequency !== 'never' && form.repeat.frequency !== 'other'}
      <div class="repeat">
        <label>{t.event.every} <input type="number" min="1" max="99" bind:value={form.repeat.interval} onblur={changed} /> {t.event.units[form.repeat.frequency]}</label>
        {#if form.repeat.frequency === 'weekly'}
          <div class="weekdays" role="group" aria-label={t.event.on}>
            {#each weekdays as day (day)}
              <button type="button" aria-pressed={onDays.includes(day)} disabled={onDays.join() === day} onclick={() => toggleDay(day)}>{weekdayName(day)}</button>
            {/each}
          </div>
        {/if}
        <label>{t.event.until} <input type="date" min={form.startDay} bind:value={form.repeat.until} onblur={changed} /></label>
      </div>
    {/if}
  {/if}

  {#if directory.rooms.length > 0}
    <RoomChoice bind:room={form.room} {uid} {span} {isOne} {changed} pick={(day, time) => (start(day, time), changed())} />
  {/if}

  {#if !isOne}
    <div class="pair">
      <label for="{id}-calendar">{t.event.calendar}</label>
      <select id="{id}-calendar" bind:value={form.calendar} onchange={changed}>
        {#each known as it (it.id)}<option value={it.id === DEFAULT_CALENDAR ? '' : it.id}>{it.title}</option>{/each}
      </select>
    </div>
  {/if}
  <input aria-label={t.event.place} placeholder={t.event.place} bind:value={form.place} onchange={changed} autocomplete="off" />
  <textarea rows="3" aria-label={t.event.notes} placeholder={t.event.notes} bind:value={form.notes} onchange={changed}></textarea>
  {#if !isOne}
    <div class="pair">
      <label for="{id}-privacy">{t.event.others}</label>
      <select id="{id}-privacy" bind:value={form.privacy} onchange={changed}>
        <option value="public">{t.event.all}</option>
        <option value="private">{t.event.busy}</option>
        <option value="secret">{t.event.nothing}</option>
      </select>
    </div>
  {/if}
  <label class="check"><input type="checkbox" bind:checked={form.isTentative} onchange={changed} /> {t.event.tentative}</label>
</fieldset>
