// The offices that a policy applies to.

import { directory } from '../lib/directory.svelte';
import { isObject } from '../lib/patch';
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

/** Policies also store the name that the office had when they were written. */
export const currentName = (listed: Office): string => directory.officeName(currentKey(listed)) || (directory.officeWith(listed.office)?.name ?? listed.name);

export function appliesTo(content: CalendarEvent, office: string | undefined): boolean {
  const audience = audienceOf(content);
  return audience.length === 0 || audience.some((listed) => currentKey(listed) === office);
}

export const appliesHere = (content: CalendarEvent): boolean => appliesTo(content, directory.status.value?.office);
