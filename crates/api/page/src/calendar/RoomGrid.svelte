<!-- A day of all rooms, and of offices if they are asked for: who has them, and free times as buttons. -->
<script lang="ts">
  import { withQuery } from '../lib/api';
  import { readBookings } from '../lib/bookings';
  import { directory } from '../lib/directory.svelte';
  import { reading } from '../lib/read.svelte';
  import { scrolls } from '../lib/scrolls';
  import { login } from '../lib/session.svelte';
  import { t } from '../lib/texts';
  import { atHour, dayAfter, hourName, localAt, localNow, readersZone, unwall, wall } from '../lib/time';
  import type { Agenda, Booking, Resource } from '../lib/types';
  import { both, gapsOf, rangeOf, takenBy, type Gap, type Taken } from './free';

  interface Props {
    day: string;
    /** How long a free time has to be, in milliseconds. */
    length: number;
    withOffices?: boolean;
    /** Offices are only offered times at which this room is free as well. */
    room?: string;
    /** Without a room where an office has time. */
    pick: (resource: string | null, start: string) => void;
    open?: (booking: Booking) => void;
  }
  let { day, length, withOffices = false, room = '', pick, open }: Props = $props();

  const [FIRST, LAST] = [7, 19];
  const HOUR = 3_600_000;
  const hours = Array.from({ length: LAST - FIRST }, (_, at) => FIRST + at);
  const [from, to] = $derived([`${day}T00:00:00`, `${dayAfter(day)}T00:00:00`]);
  const range = $derived(rangeOf(from, to));
  const rooms = reading(() => withQuery('/v1/resources', range), (it: { resources: Resource[] }) => it.resources);
  const bookings = readBookings(() => range);
  const agenda = reading(
    () => (withOffices ? withQuery('/v1/events', { expand: 'true', version: 'effective', from, to, zone: readersZone, limit: 1000 }) : null),
    (it: Agenda) => it,
  );
  const problem = $derived(rooms.problem ?? bookings.problem ?? agenda.problem);

  interface Lane {
    id: string | null;
    name: string;
    /** When it is free, in the reader's time. */
    gaps: Gap[];
    taken: Taken[];
  }
  const ofRooms = $derived(
    (rooms.value ?? []).map((room): Lane => {
      const taken = (bookings.value ?? []).filter((it) => it.resource === room.id && (it.state === 'settled' || it.state === 'tentative'));
      return {
        id: room.id,
        name: room.name,
        gaps: gapsOf(room),
        taken: taken.map((it) => ({ title: `${it.title} · ${it.name}`, start: localAt(it.start), end: localAt(it.end), booking: it })),
      };
    }),
  );
  const wanted = $derived((rooms.value ?? []).find((it) => it.id === room));
  const ofOffices = $derived(
    (agenda.value ? directory.offices : []).map((office): Lane => {
      const taken = takenBy(office.office, agenda.value!);
      // What is between: it ends where the next thing begins, and begins where all before it is over.
      const starts = [from, ...taken.map((it) => it.end)].map((_, at, ends) => ends.slice(0, at + 1).sort().at(-1)!);
      const gaps = starts.map((start, at) => ({ start, end: taken[at]?.start ?? to }));
      return { id: null, name: office.name, gaps: wanted ? both(gaps, gapsOf(wanted)) : gaps, taken };
    }),
  );

  const begin = $derived(wall(day) + FIRST * HOUR);
  const end = $derived(wall(day) + LAST * HOUR);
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
  {#each lanes as lane (lane.id ?? lane.name)}
    <div class="line" role="group" aria-label={lane.name}>
      <span class="name">{lane.name}</span>
      <div class="track">
        {#each free(lane) as { at, until, to } (at)}
          <button type="button" class="free" disabled={!login.mayEdit} style={place(at, until)} aria-label={(lane.id === null ? t.rooms.freeOffice : t.rooms.free)(lane.name, atHour(unwall(at)), atHour(unwall(to)))} onclick={() => pick(lane.id, unwall(at))}>{login.mayEdit ? '+' : ''}</button>
        {/each}
        {#each lane.taken.filter((it) => wall(it.end) > begin && wall(it.start) < end) as { title, booking, ...it }, at (at)}
          <button type="button" class="taken" class:waits={booking?.state === 'tentative'} style={place(wall(it.start), wall(it.end))} disabled={!open || !booking} {title} aria-label="{title}, {atHour(it.start)} – {atHour(it.end)}" onclick={() => booking && open?.(booking)}>{title}</button>
        {/each}
      </div>
    </div>
  {/each}
{/snippet}

{#if problem}<p class="problem" role="alert">{problem}</p>{/if}
{#if rooms.value?.length === 0}<p class="empty">{t.rooms.none}</p>{/if}
<div class="rooms" hidden={ofRooms.length + ofOffices.length === 0} {@attach scrolls}>
  <div class="line head" aria-hidden="true"><span></span><div class="track">{#each hours as hour (hour)}<span style={place(wall(day) + hour * HOUR, wall(day) + (hour + 1) * HOUR)}>{hourName(hour)}</span>{/each}</div></div>
  {@render lines(ofRooms)}
  {#if ofOffices.length > 0}
    <p class="line quiet">{wanted ? t.rooms.officesAnd(wanted.name) : t.rooms.offices}</p>
    {@render lines(ofOffices)}
  {/if}
</div>
{#if ofRooms.length > 0 && login.mayEdit}
  <p class="quiet">{[...ofRooms, ...ofOffices].some((it) => free(it).length > 0) ? t.rooms.choose : t.rooms.noTime}</p>
{/if}
