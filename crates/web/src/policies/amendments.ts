// Presents dated terms in the shape of an undated policy, which the page and the form read.

import { isObject, patched } from '../lib/patch';
import { isDay } from '../lib/time';
import type { CalendarEvent, JsonObject, Policy } from '../lib/types';

/** The stored amendments, earliest first. Their fields have the names of a payload. */
export function amendmentsOf(content: CalendarEvent): [day: string, fields: JsonObject][] {
  const amendments: unknown = content['fasti:policy']?.amendments;
  const entries = Object.entries(isObject(amendments) ? amendments : {});
  return entries.filter((entry): entry is [string, JsonObject] => isDay(entry[0]) && isObject(entry[1])).sort(([a], [b]) => a.localeCompare(b));
}

/** Applies the fields of a payload or an amendment. */
export function withFields(content: CalendarEvent, fields: JsonObject): CalendarEvent {
  const { title, description, 'fasti:offices': offices, 'fasti:meeting': meeting, 'fasti:implement_by': implementBy, 'fasti:suspended': suspended } = fields;
  const given = (object: JsonObject) => Object.fromEntries(Object.entries(object).filter(([, value]) => value !== undefined));
  const payload = Object.fromEntries(Object.entries(fields).filter(([name]) => !KNOWN_TERM.test(name)));
  const terms = given({ offices, meetings: meeting && [meeting].flat(), implementBy, suspended, payload });
  return patched(content, given({ title, description, 'fasti:policy': terms })) as CalendarEvent;
}

const KNOWN_TERM = /^fasti:(offices|meeting|implement_by|suspended|request)$/;

/** The version that applies while a change is pending. */
export const adoptedOf = (policy: Pick<Policy, 'approved' | 'adopted'>) => policy.approved[0] ?? policy.adopted;

/** The working copy with today's terms. */
export const todaysContent = (policy: Policy): CalendarEvent => policy.content_today ?? policy.content;
