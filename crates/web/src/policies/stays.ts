// Stays: the amendments that suspend a policy at some or all offices, and those that end a suspension.

import { isSame } from '../lib/patch';
import { dayAfter } from '../lib/time';
import type { CalendarEvent, JsonObject, Policy } from '../lib/types';
import { uniqueBy } from '../lib/unique';
import { adoptedOf, amendmentsOf, contentOn } from './amendments';
import { isOffice, type Office } from './audience';

const FIELD = 'fasti:suspended';

/** The offices at which a policy is suspended: all, some or none. */
export type Suspended = boolean | Office[];

export interface Stay {
  from: string;
  /** Empty if it has no end. */
  last: string;
  /** False if it resumes the policy. */
  suspended: Suspended;
}

export function suspendedOn(content: CalendarEvent, day: string): Suspended {
  const value: unknown = contentOn(content, day)['fasti:policy']?.suspended;
  if (!Array.isArray(value)) return value === true;
  return value.length > 0 && value.filter(isOffice);
}

const valuesOf = (content: CalendarEvent) => new Map(amendmentsOf(content).filter(([, fields]) => FIELD in fields).map(([day, fields]) => [day, fields[FIELD]]));

/** The days on which a version suspends or resumes the policy, and the adopted one does not do the same. */
function changedDays(adopted: CalendarEvent, version: CalendarEvent): string[] {
  const old = valuesOf(adopted);
  return [...valuesOf(version)].filter(([day, value]) => !isSame(old.get(day), value)).map(([day]) => day);
}

/** The stays that a version adds to the adopted one. Each lasts until a day on which both versions agree again. */
export function staysIn(adopted: CalendarEvent, version: CalendarEvent): Stay[] {
  const stays: Stay[] = [];
  let open: Stay | undefined;
  for (const day of changedDays(adopted, version)) {
    const suspended = suspendedOn(version, day);
    if (open && isSame(suspended, suspendedOn(adopted, day))) {
      open.last = dayAfter(day, -1);
      open = undefined;
    } else {
      stays.push({ from: day, last: '', suspended });
      open = suspended ? stays.at(-1) : undefined;
    }
  }
  return stays;
}

/** Whether a pending change's name is that of a stay's first day, or of its end. */
export const isStayChange = (name: string): boolean => name.endsWith(`/${FIELD}`);

/** The open request's stay, if it asks for nothing else. */
export function pendingStayOf(policy: Policy): Stay | undefined {
  const adopted = adoptedOf(policy)?.content;
  if (!adopted || !policy.pending_changes.every(({ name }) => isStayChange(name))) return undefined;
  const [stay, ...others] = staysIn(adopted, policy.content);
  return others.length === 0 ? stay : undefined;
}

function union(one: Suspended, other: Suspended): Suspended {
  if (Array.isArray(one) && Array.isArray(other)) return uniqueBy([...one, ...other], 'office');
  return one === true || other === true || one || other;
}

/** The amendments that add a stay to a version. After its last day, the policy is suspended where it would have been anyway. */
function amendmentsFor(version: CalendarEvent, { from, last, suspended }: Stay): JsonObject {
  const amendments: JsonObject = { [from]: { [FIELD]: suspended } };
  if (!last) return amendments;

  // Another stay that begins or ends meanwhile must not end this one.
  for (const day of valuesOf(version).keys()) {
    if (from < day && day <= last) amendments[day] = { [FIELD]: union(suspended, suspendedOn(version, day)) };
  }
  const end = dayAfter(last, 1);
  return { ...amendments, [end]: { [FIELD]: suspendedOn(version, end) } };
}

/** The terms that request a stay. With `replacesPending`, it takes the place of the policy's pending one. */
export function termsOf(policy: Policy, stay: Stay, replacesPending: boolean): JsonObject {
  if (!replacesPending) return { 'fasti:amendments': amendmentsFor(policy.content, stay) };

  const adopted = adoptedOf(policy)!.content;
  const isAdopted = (day: string) => amendmentsOf(adopted).some(([from]) => from === day);
  const undone = changedDays(adopted, policy.content).map((day) => [day, isAdopted(day) ? { [FIELD]: suspendedOn(adopted, day) } : null]);
  return { 'fasti:amendments': { ...Object.fromEntries(undone), ...amendmentsFor(adopted, stay) } };
}
