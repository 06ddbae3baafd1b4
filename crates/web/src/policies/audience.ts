// The offices that a policy applies to.

import { directory } from '../lib/directory.svelte';
import { isObject } from '../lib/patch';
import { t } from '../lib/texts';
import type { CalendarEvent } from '../lib/types';

export interface Office {
  office: string;
  name: string;
}

export const isOffice = (value: unknown): value is Office => isObject(value) && typeof value.office === 'string' && typeof value.name === 'string';

/** Empty if the policy applies to all offices. */
export function audienceOf(content: CalendarEvent): Office[] {
  const offices: unknown = content['fasti:policy']?.offices;
  return Array.isArray(offices) ? offices.filter(isOffice) : [];
}

/** Policies store an office's first key. */
export const currentKey = ({ office }: Office): string => directory.officeWith(office)?.key ?? office;

/** Policies also store the name that the office had when they were written. A removed office is marked if a member now has its name. */
export function currentName(listed: Office): string {
  const ofMember = directory.officeName(currentKey(listed));
  if (ofMember) return ofMember;
  const known = directory.officeWith(listed.office);
  if (!known) return listed.name;
  const hasNamesake = !known.member && directory.offices.some(({ name }) => name === known.name);
  return hasNamesake ? `${known.name} (${t.evidence.formerMember})` : known.name;
}

export function appliesTo(content: CalendarEvent, office: string | undefined): boolean {
  const audience = audienceOf(content);
  return audience.length === 0 || audience.some((listed) => currentKey(listed) === office);
}

export const appliesHere = (content: CalendarEvent): boolean => appliesTo(content, directory.status.value?.office);
