<!-- A day of all rooms, and of offices if they are asked for: who has them, and free times as buttons. -->
<script lang="ts">
  import type { FreeBusy } from '../lib/answers';
  import { withQuery } from '../lib/api';
  import { readBookings } from '../lib/bookings';
  import { directory } from '../lib/directory.svelte';
  import { reading } from '../lib/read.svelte';
  import { byOffice, roomLabel } from '../lib/rooms';
  import { scrolls } from '../lib/scrolls';
  import { login } from '../lib/session.svelte';
  import { t } from '../lib/texts';
  import { atHour, dayAfter, hourName, localAt, localNow, readersZone, unwall, wall } from '../lib/time';
  import type { Agenda, Booking, Resource } from '../lib/types';
  import { uniqueBy } from '../lib/unique';
  import type { Invitee } from './attendees';
  import { both, gapsBetween, gapsOf, rangeOf, takenBy, type Gap, type Taken } from './free';

  interface Props {
    day: string;
    /** How long a free time has to be, in milliseconds. */
    length: number;
    withOffices?: boolean;
    /** Each gets a row, and only times at which all are free are offered. */
    people?: Invitee[];
    /** The meeting that is being rescheduled, which does not make them busy. */
    uid?: string | undefined;
    /** Offices are only offered times at which this room is free as well. */
    room?: string;
    /** Without a room where an office has time. */
    pick: (resource: string | null, start: string) => void;
    open?: (booking: Booking) => void;
  }
  let { day, length, withOffices = false, people = [], uid, room = '', pick, open }: Props = $props();

  const [FIRST, LAST] = [7, 19];
  const HOUR = 3_600_000;
  const [from, to] = $derived([`${day}T00:00:00`, `${dayAfter(day)}T00:00:00`]);
  const range = $derived(rangeOf(from, to));
  const rooms = reading(() => withQuery('/v1/resources', range), (it: { resources: Resource[] }) => it.resources);
  const bookings = readBookings(() => range);
  const agenda = reading(
    () => (withOffices ? withQuery('/v1/events', { expand: 'true', version: 'effective', from, to, zone: readersZone, limit: 10_000 }) : null),
    (it: Agenda) => it,
  );
  /** The node's limit for one request. */
  const PEOPLE_MAX = 100;
  const schedules = reading(
    () => people.length > 0 && withQuery('/v1/people/busy', { addresses: people.slice(0, PEOPLE_MAX).map(({ address }) => address).join(), ...range, except: uid }),
    (answer: FreeBusy) => answer.people,
  );
  const problem = $derived(schedules.problem ?? rooms.problem ?? bookings.problem ?? agenda.problem ?? (agenda.value?.more ? t.calendar.tooMany : null));

  interface Lane {
    id: string | null;
    name: string;
    /** When it is free, in the reader's time. */
    gaps: Gap[];
    taken: Taken[];
    describe?: (from: string, to: string) => string;
    isUnknown?: boolean;
  }
  const ofPeople = $derived(
    (schedules.value ? people : []).map(({ address, name }): Lane => {
      const busy = schedules.value!.find((person) => person.address === address)?.busy;
      const taken = (busy ?? []).map(({ start, end, tentative }) => ({ title: tentative ? t.event.tentative : t.meeting.busy, start: localAt(start), end: localAt(end), isTentative: tentative }));
      return { id: null, name, gaps: [], taken, isUnknown: !busy };
    }),
  );
  const common = $derived(people.length > 0 && !schedules.value ? [] : gapsBetween(ofPeople.flatMap(({ taken }) => taken).sort((a, b) => a.start.localeCompare(b.start)), from, to));

  /** The times that are not free although they have no booking, as for a typed location or a series in over a year. */
  function unbookedOf(room: Resource, booked: Gap[]): Taken[] {
    const free = gapsOf(room);
    const isOfOtherDay = free.some(({ start }) => start < from || start >= to);
    if (room.retired || isOfOtherDay) return [];

    const buffers = 1000 * (room.terms.before + room.terms.after);
    const others = gapsBetween([...free, ...booked].sort((a, b) => a.start.localeCompare(b.start)), from, to);
    return others.filter(({ start, end }) => wall(end) - wall(start) > buffers).map((time) => ({ ...time, title: t.meeting.busy }));
  }

  function laneOf(room: Resource): Lane {
    const held = (bookings.value ?? []).filter((it) => it.resource === room.id && (it.state === 'settled' || it.state === 'tentative'));
    const booked = held.map((it) => ({ title: `${it.title} · ${it.name}`, start: localAt(it.start), end: localAt(it.end), booking: it, isTentative: it.state === 'tentative' }));
    return {
      id: room.id,
      name: room.name,
      gaps: both(gapsOf(room), common),
      describe: (from, to) => t.rooms.free(roomLabel(room), from, to),
      taken: bookings.value ? [...booked, ...unbookedOf(room, booked)] : [],
    };
  }
  const ofRooms = $derived(byOffice(rooms.value ?? []).map((group) => ({ ...group, lanes: group.rooms.map(laneOf) })));
  const wanted = $derived((rooms.value ?? []).find((it) => it.id === room));
  const ofOffices = $derived(
    (agenda.value ? directory.offices : []).map((office): Lane => {
      const taken = takenBy(office.office, agenda.value!);
      const gaps = gapsBetween(taken, from, to);
      return { id: null, name: office.name, gaps: wanted ? both(gaps, gapsOf(wanted)) : gaps, taken, describe: (from, to) => t.rooms.freeOffice(office.name, from, to) };
    }),
  );
  const together: Lane[] = $derived(ofPeople.length > 0 ? [{ id: null, name: t.meeting.everyone, gaps: wanted ? both(common, gapsOf(wanted)) : common, taken: [], describe: t.meeting.allFree }] : []);
  const bookable = $derived([...together, ...ofRooms.flatMap(({ lanes }) => lanes), ...ofOffices]);

  /** The grid widens for bookings that it would hide, such as those of an office in another time zone. */
  const hourOf = (time: string) => Math.min(Math.max((wall(time) - wall(day)) / HOUR, 0), 24);
  const booked = $derived(ofRooms.flatMap(({ lanes }) => lanes).flatMap(({ taken }) => taken).map(({ start, end }) => [hourOf(start), hourOf(end)] as const));
  const outside = $derived(booked.filter(([start, end]) => start < end && (end <= FIRST || start >= LAST)).flat());
  const [first, last] = $derived([Math.floor(Math.min(FIRST, ...outside)), Math.ceil(Math.max(LAST, ...outside))]);
  const hours = $derived(Array.from({ length: last - first }, (_, at) => first + at));
  const begin = $derived(wall(day) + first * HOUR);
  const end = $derived(wall(day) + last * HOUR);
  const inside = (at: number) => Math.min(Math.max(at, begin), end);
  /** Where a span lies, in percent. */
  const place = (from: number, to: number) => {
    const percent = (at: number) => (100 * (inside(at) - begin)) / (end - begin);
    return `left:${percent(from)}%;width:${percent(to) - percent(from)}%`;
  };
  /** Free times, cut where hours begin, so that each is one click. */
  const free = (lane: Lane) =>
    lane.gaps.flatMap((gap) => {
      const [from, to] = [inside(wall(gap.start)), inside(wall(gap.end))];
      const starts: { at: number; until: number; to: number }[] = [];
      const now = wall(localNow());
      for (let at = from; at + length <= to; at = at - (at % HOUR) + HOUR) {
        if (at >= now) starts.push({ at, until: Math.min(at - (at % HOUR) + HOUR, to), to });
      }
      return starts;
    });
</script>

{#snippet lines(lanes: Lane[])}
  {#each lanes as lane, index (index)}
    <div class="line" role="group" aria-label={lane.name}>
      <span class="name">{lane.name}</span>
      <div class={['track', { bookable: lane.describe }]}>
        {#if lane.isUnknown}<span class="quiet unknown">{t.meeting.unknown}</span>{/if}
        {#each uniqueBy(free(lane), 'at') as { at, until, to } (at)}
          <button type="button" class="free" disabled={!login.mayBook} style={place(at, until)} aria-label={lane.describe?.(atHour(unwall(at)), atHour(unwall(to)))} onclick={() => pick(lane.id, unwall(at))}></button>
        {/each}
        {#each lane.taken.filter((it) => wall(it.end) > begin && wall(it.start) < end) as { title, booking, isTentative, ...it }, at (at)}
          <button type="button" class={['taken', { waits: isTentative }]} style={place(wall(it.start), wall(it.end))} disabled={!open || !booking} {title} aria-label="{title}, {atHour(it.start)} – {atHour(it.end)}" onclick={() => booking && open?.(booking)}>{title}</button>
        {/each}
      </div>
    </div>
  {/each}
{/snippet}

{#if problem}<p class="problem" role="alert">{problem}</p>{/if}
{#if rooms.value?.length === 0 && open}<p class="empty">{t.rooms.none}</p>{/if}
<div class="rooms" style:--hours={hours.length} hidden={bookable.length === 0} {@attach scrolls}>
  <div class="line head" aria-hidden="true"><span></span><div class="track">{#each hours as hour (hour)}<span style={place(wall(day) + hour * HOUR, wall(day) + (hour + 1) * HOUR)}>{hourName(hour)}</span>{/each}</div></div>
  {@render lines([...ofPeople, ...together])}
  {#each ofRooms as { id, office, lanes, rooms: [room] } (id)}
    <p class="line office"><span class="name">{t.rooms.at(office)}</span> {#if room?.time_zone && room.time_zone !== readersZone}· {t.rooms.daysIn(room.time_zone)}{/if}</p>
    {@render lines(lanes)}
  {/each}
  {#if ofOffices.length > 0}
    <p class="line quiet">{wanted ? t.rooms.officesAnd(roomLabel(wanted)) : t.rooms.offices}</p>
    {@render lines(ofOffices)}
  {/if}
</div>
{#if bookable.length > 0 && login.mayBook}
  <p class="quiet">{bookable.some((it) => free(it).length > 0) ? t.rooms.choose : t.rooms.noTime}</p>
{/if}
