<!-- An event in one line. What is understood shows while it is typed, and as a draft in the calendar. -->
<script lang="ts">
  import { tick } from 'svelte';
  import { directory } from '../lib/directory.svelte';
  import { dayZone, roomLabel } from '../lib/rooms';
  import { t } from '../lib/texts';
  import { atDay, localNow, readersZone } from '../lib/time';
  import type { Resource } from '../lib/types';
  import { zoneName } from '../policies/schedule';
  import { eventAt, readAvailability, seriesFrom, takenDays, truthOf } from './availability';
  import { drafts, nextHour } from './drafts.svelte';
  import { describeTimes, formOf, inZone, spanOf, wrongWith } from './form';
  import type { Span } from './moving';
  import { filled, understand } from './quick';
  import { describeNth, weekdayName } from './recurrence';

  interface Props {
    /** The day that is looked at. */
    day: string;
    /** Brings a day into sight, with nothing open beside it but the draft. */
    show: (day: string) => void;
    /** Opens an empty one. */
    begin: () => void;
    /** Whether it has a dialog to itself. */
    isAlone?: boolean;
  }
  let { day, show, begin, isAlone = false }: Props = $props();
  const id = $props.id();
  const { line } = drafts;

  const today = () => localNow().slice(0, 10);
  const said = $derived(line.now.trim() === '' ? null : understand(line.now, today(), directory.rooms, directory.calendars));
  const form = $derived(said && filled(formOf(nextHour(day > today() ? day : today()), {}), said));

  /** Whether the room is free on every date, as long as one is named. */
  const dates = $derived(form && seriesFrom(spanOf(form), form));
  const rooms = readAvailability(() => {
    const wantsRoom = said?.room !== undefined || said?.anyRoom;
    return form && wantsRoom ? { event: dates ?? eventAt(spanOf(form)), resource: said?.room } : null;
  });
  const isFree = ({ id }: Resource) => rooms.value?.[id]?.taken_count === 0;
  const room = $derived(directory.rooms.find((it) => (said?.anyRoom ? it.local && it.kind === 'room' && isFree(it) : it.id === said?.room)));
  function describeRoom(room: Resource, span: Span): string {
    const answer = rooms.value?.[room.id];
    if (!answer) return roomLabel(room);
    const zone = span.isWholeDays ? dayZone(room) : readersZone;
    const text = dates && answer.taken_count > 0 ? t.event.takenOn(takenDays(answer, zone)) : truthOf(answer, span).text;
    return `${roomLabel(room)}: ${text}`;
  }

  const whole = $derived(form && { ...form, room: room?.id ?? '' });
  $effect(() => {
    drafts.understood = whole;
    return () => (drafts.understood = null);
  });

  const chips = $derived.by(() => {
    if (!form || !said) return [];
    if (said.unreadable) return [t.add.unreadable(said.unreadable)];
    const { repeat } = form;
    const often =
      repeat.frequency === 'never' || repeat.frequency === 'other' ? ''
      : repeat.interval > 1 ? `${t.event.every} ${repeat.interval} ${t.event.units[repeat.frequency]}` : t.event[repeat.frequency];
    const where = room ? describeRoom(room, spanOf(form)) : said.anyRoom && rooms.value ? t.event.noRoomFree : '';
    const when = describeTimes(inZone(form, readersZone, form.zone)) + (said.zone ? ` ${zoneName(said.zone)}` : '');
    const days = repeat.nth ? describeNth(repeat.nth, repeat.days[0]!) : repeat.days.map(weekdayName).join(', ');
    return [form.title, when, often, days, repeat.until && `${t.event.until} ${atDay(repeat.until)}`, where, form.calendar && `#${directory.calendarName(form.calendar)}`].filter((it) => it !== '');
  });

  async function add(event: SubmitEvent) {
    event.preventDefault();
    if (said?.unreadable) return;
    if (said?.anyRoom) {
      await tick();
      await rooms.fresh();
    }
    const wanted = whole;
    if (!wanted || wrongWith(wanted) || (said?.anyRoom && !room)) return more();
    drafts.add(wanted);
    line.now = '';
    show(wanted.startDay);
  }

  /** The same with all its fields. */
  function more() {
    if (!form) return begin();
    show(form.startDay);
    drafts.expand();
  }
</script>

<form class="quick" onsubmit={add}>
  <!-- svelte-ignore a11y_autofocus -->
  <input autofocus={isAlone} aria-label={t.add.label} aria-keyshortcuts="n" bind:value={line.now} placeholder={t.add.example} autocomplete="off" aria-describedby={id}
    onkeydown={(event) => { if (event.key === 'Escape' && !isAlone) { event.preventDefault(); event.currentTarget.blur(); } }} />
  <button class="primary" aria-disabled={said?.unreadable !== undefined}>{form ? t.event.add : isAlone ? t.add.details : t.event.new}</button>
  <p {id} class="chips" role="status">
    {#each form ? [...chips, t.add.details] : [] as chip, place (place)}<button type="button" onclick={more}>{chip}</button>{/each}
  </p>
</form>
