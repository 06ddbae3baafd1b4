<!-- An event's start, end and time zone. The form keeps the user's local time, and these fields show the event's. -->
<script lang="ts">
  import { t } from '../lib/texts';
  import { DAY, isDay, readersZone, unwall, wall } from '../lib/time';
  import { zoneName } from '../policies/schedule';
  import { describeTimes, hasTimes, inZone, spanOf, withStart, type Form } from './form';

  interface Props {
    form: Form;
    /** The zone belongs to the series. */
    isOne: boolean;
    update: (form: Form) => void;
  }
  let { form, isOne, update }: Props = $props();
  const id = $props.id();

  const COMMON_ZONES = ['America/New_York', 'America/Chicago', 'America/Denver', 'America/Los_Angeles'];
  const shown = $derived(inZone(form, readersZone, form.zone));
  const set = (next: Form) => update(inZone(next, next.zone, readersZone));
  const setStart = (day: string, time: string) => isDay(day) && time !== '' && set(withStart(shown, day, time));

  /** Hundreds of options are rendered only on request. */
  let isChoosingZone = $state(false);

  function toggleAllDay() {
    const next = { ...shown, isWholeDays: !form.isWholeDays };
    if (!next.isWholeDays && isDay(next.startDay) && !(hasTimes(next) && spanOf(next).end > spanOf(next).start)) {
      const end = unwall(wall(`${next.startDay}T${next.startTime}`) + DAY / 24);
      [next.endDay, next.endTime] = [end.slice(0, 10), end.slice(11, 16)];
    }
    set(next);
  }
</script>

<div class="pair">
  <label for="{id}-start">{t.event.begins}</label>
  <div class="when">
    <input id="{id}-start" type="date" value={shown.startDay} onchange={({ currentTarget }) => setStart(currentTarget.value, shown.startTime)} required />
    {#if !form.isWholeDays}
      <input type="time" aria-label={t.event.beginsAt} value={shown.startTime} onchange={({ currentTarget }) => setStart(shown.startDay, currentTarget.value)} required />
    {/if}
  </div>
</div>
<div class="pair">
  <label for="{id}-end">{t.event.ends}</label>
  <div class="when">
    <input id="{id}-end" type="date" bind:value={() => shown.endDay, (endDay) => set({ ...shown, endDay })} required />
    {#if !form.isWholeDays}<input type="time" aria-label={t.event.endsAt} bind:value={() => shown.endTime, (endTime) => set({ ...shown, endTime })} required />{/if}
  </div>
</div>
<div class="spread">
  <label class="check"><input type="checkbox" checked={form.isWholeDays} onchange={toggleAllDay} /> {t.event.wholeDays}</label>
  {#if !form.isWholeDays}
    {#if isOne}
      <span class="quiet">{zoneName(form.zone)}</span>
    {:else if isChoosingZone}
      <select aria-label={t.terms.zone} value={form.zone} onchange={({ currentTarget }) => set({ ...shown, zone: currentTarget.value })} {@attach (select) => select.focus()}>
        {#each COMMON_ZONES as zone (zone)}<option value={zone}>{zoneName(zone)}</option>{/each}
        {#each [...new Set([...Intl.supportedValuesOf('timeZone'), 'UTC', form.zone, readersZone])].filter((zone) => !COMMON_ZONES.includes(zone)).sort() as zone (zone)}
          <option value={zone}>{zone.replaceAll('_', ' ')}</option>
        {/each}
      </select>
    {:else}
      <button type="button" class="plain link" aria-label="{t.terms.zone}: {zoneName(form.zone)}" onclick={() => (isChoosingZone = true)}>{zoneName(form.zone)}</button>
    {/if}
  {/if}
</div>
{#if hasTimes(form) && spanOf(shown).start !== spanOf(form).start}<p class="quiet">{t.meeting.yourTime(describeTimes(form))}</p>{/if}
