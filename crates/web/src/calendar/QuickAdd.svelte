<!-- An event in one line. What is understood shows while it is typed, and as a draft in the calendar. -->
<script lang="ts">
  import { tick } from 'svelte';
  import { withQuery } from '../lib/api';
  import { readBookings } from '../lib/bookings';
  import { directory } from '../lib/directory.svelte';
  import { reading } from '../lib/read.svelte';
  import { roomLabel } from '../lib/rooms';
  import { t } from '../lib/texts';
  import { atDay, localNow, readersZone } from '../lib/time';
  import type { Resource } from '../lib/types';
  import { zoneName } from '../policies/schedule';
  import { drafts, nextHour } from './drafts.svelte';
  import { describeTimes, formOf, inZone, spanOf, wrongWith } from './form';
  import { around, truthOf } from './free';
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

  /** Whether the room is free, as long as one is named. */
  const range = $derived(form && (said?.room !== undefined || said?.anyRoom) ? around(spanOf(form)) : null);
  const rooms = reading(() => range && withQuery('/v1/resources', range), (it: { resources: Resource[] }) => it.resources);
  const bookings = readBookings(() => range);
  const truth = (it: Resource) => (it.free && form ? truthOf(it, bookings.value ?? [], spanOf(form), undefined) : null);
  const room = $derived(
    said?.anyRoom
      ? (rooms.value ?? []).find((it) => it.local && it.kind === 'room' && truth(it)?.isFree)
      : (rooms.value ?? directory.rooms).find((it) => it.id === said?.room),
  );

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
    const free = room && truth(room);
    const where = room ? `${roomLabel(room)}${free ? `: ${free.text}` : ''}` : said.anyRoom && rooms.value ? t.event.noRoomFree : '';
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
