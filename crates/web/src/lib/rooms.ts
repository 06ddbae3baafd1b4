// Rooms belong to offices. The node lists this office's first.

import { isKnownZone, localAt, readersZone, rezoned } from './time';
import type { Booking, CalendarEvent, Resource } from './types';

/** The name for a place that is not grouped by office: another office's room names that office. */
export const roomLabel = ({ name, local, owner }: Resource): string => (local ? name : `${name} (${owner.name})`);

/** The zone in which an all-day event holds a room. An event that is already booked has its own. */
export function dayZone(room: Resource | undefined, event?: CalendarEvent): string {
  const zone = event?.['fasti:zone'] ?? room?.time_zone;
  return typeof zone === 'string' && isKnownZone(zone) ? zone : readersZone;
}

/** The day on which the reader's calendar shows a booking's event. Whole days are the same for all readers. */
export function dayOfBooking({ start, end, resource }: Booking, rooms: Resource[]): string {
  const zone = dayZone(rooms.find(({ id }) => id === resource));
  const atRoom = (time: string): string => rezoned(localAt(time), readersZone, zone);
  const isWholeDays = [start, end].every((time) => atRoom(time).endsWith('T00:00:00'));
  return (isWholeDays ? atRoom(start) : localAt(start)).slice(0, 10);
}

/** Groups rooms in the node's order. */
export function byOffice(rooms: Resource[]): { id: string; office: string; rooms: Resource[] }[] {
  const owners = new Map(rooms.map(({ owner }) => [owner.office, owner.name]));
  return [...owners].map(([id, office]) => ({ id, office, rooms: rooms.filter(({ owner }) => owner.office === id) }));
}
