// The other parts of a split series. An edit that covers them is conditional on what they were when its user began.

import type { EditEventBody } from '../lib/answers';
import { Problem } from '../lib/api';
import { directory } from '../lib/directory.svelte';
import { contested, isObject } from '../lib/patch';
import type { CalendarEvent, JsonObject, Occurrence } from '../lib/types';
import type { Scope } from './moving';
import { bookingsOf, look, type Seen } from './writes';

interface Part extends Seen {
  /** The IDs of its rooms and other resources. */
  resources: string[];
}

/** By UID. */
export type Parts = Record<string, Part>;

function linkedParts({ relatedTo }: CalendarEvent): string[] {
  const isPart = (link: unknown) => isObject(link) && isObject(link.relation) && Boolean(link.relation.first ?? link.relation.next);
  return Object.entries(isObject(relatedTo) ? relatedTo : {}).flatMap(([uid, link]) => (isPart(link) ? uid : []));
}

/** Undefined for a part that was erased. */
async function readPart(uid: string): Promise<Part | undefined> {
  try {
    const [seen, bookings] = await Promise.all([look(uid), bookingsOf(uid)]);
    const booked = bookings.filter(({ state }) => state !== 'cancelled');
    return { ...seen, resources: [...new Set(booked.map(({ resource }) => resource))] };
  } catch (error) {
    if (error instanceof Problem && error.status === 404) return undefined;
    throw error;
  }
}

/** Sends no request for an event that was never split. */
export async function readOtherParts({ uid: own, master }: Occurrence): Promise<Parts> {
  const parts: Parts = {};
  // The loop also visits the UIDs that it adds.
  const uids = new Set(linkedParts(master));
  for (const uid of uids) {
    const part = uid === own ? undefined : await readPart(uid);
    if (!part) continue;
    parts[uid] = part;
    for (const linked of linkedParts(part.event)) uids.add(linked);
  }
  return parts;
}

/** The member `parts` of a request. */
export const conditionOn = (parts: Parts): NonNullable<EditEventBody['parts']> =>
  Object.fromEntries(Object.entries(parts).map(([uid, { etag, resources }]) => [uid, { etag, resources }]));

interface Change {
  chosen: Occurrence;
  scope: Scope;
  patch: JsonObject;
  /** The chosen occurrence's old and new room. */
  rooms: [string, string];
}

/** The values that a change would replace in other parts, and that those did not have when they were seen. */
export function contestedInParts(seen: Parts, current: Parts, { chosen: { master }, scope, patch, rooms }: Change): unknown[] {
  const isInScope = (event: CalendarEvent) => event.status !== 'cancelled' && (scope === 'all' || event.start! > master.start!);
  const changesRoom = rooms[0] !== rooms[1];

  return Object.entries(current).flatMap(([uid, { event, resources }]) => {
    if (!isInScope(event)) return [];
    // Of a part that is new, the user can only assume that it is like the chosen one.
    const expected = seen[uid]?.event ?? { ...master, start: event.start!.slice(0, 10) + master.start!.slice(10) };
    const knownRooms = [...rooms, ...(seen[uid]?.resources ?? [])];
    const newRooms = changesRoom ? resources.filter((room) => !knownRooms.includes(room)) : [];
    return [...contested(expected, event, patch), ...newRooms.map((room) => directory.roomName(room))];
  });
}
