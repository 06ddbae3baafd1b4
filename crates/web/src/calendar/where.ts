// Where an event is now, for whoever knows only its uid, or where it was.

import { get, withQuery } from '../lib/api';
import { t } from '../lib/texts';
import { dayAfter, localNow, readersZone, rezoned } from '../lib/time';
import type { Agenda, Occurrence } from '../lib/types';
import { hasVersions } from './effective';
import { isSeries, occurrenceIn } from './recurrence';
import { SeriesChanged, look, lookEffective } from './writes';

/** So far ahead the next one of a series is looked for. */
const AHEAD_DAYS = 32;

/** Those of an event from a day on. */
async function occurrencesFrom(uid: string, from: string, days: number) {
  const query = { expand: 'true', version: 'effective', from, to: dayAfter(from, days), zone: readersZone, limit: 10_000 };
  const { occurrences, more } = await get<Agenda>(withQuery('/v1/events', query));
  const found = occurrences.filter((it) => it.uid === uid);
  if (more && found.length === 0) throw new Error(t.calendar.tooMany);
  return found;
}

/** The same occurrence of an event that others may have changed. Throws `SeriesChanged` if it takes place no more. */
export async function sameNow(it: Occurrence): Promise<Occurrence> {
  const now = occurrenceIn(await (hasVersions(it) ? lookEffective(it.uid) : look(it.uid)), it);
  if (now.etag === it.etag) return it;
  if (it.recurrence_id === null) return now;
  const around = await occurrencesFrom(it.uid, dayAfter(now.event.start!, -1), 3);
  if (now.recurrence_id === null || !around.some((other) => other.recurrence_id === now.recurrence_id)) throw new SeriesChanged();
  return now;
}

/** Of a series: this one if it was moved; else the next from its day on, or from `day`; else the first. */
export async function whereIs(uid: string, id: string | null, day: string): Promise<{ uid: string; recurrence_id: string | null; day: string }> {
  const { event } = await lookEffective(uid);
  const dayOf = (local: string) => rezoned(local, event.timeZone ?? readersZone, readersZone).slice(0, 10);
  const start = event.start ?? event.due ?? localNow();
  const moved = event.recurrenceOverrides?.[id ?? '']?.start;
  if (typeof moved === 'string') return { uid, recurrence_id: id, day: dayOf(moved) };
  if (!isSeries(event)) return { uid, recurrence_id: null, day: dayOf(start) };
  const from = id === null ? day : dayOf(id);
  const [next] = await occurrencesFrom(uid, from, AHEAD_DAYS);
  return { uid, recurrence_id: next?.recurrence_id ?? start, day: next?.start.slice(0, 10) ?? dayOf(start) };
}
