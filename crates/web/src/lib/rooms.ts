// Rooms belong to offices. The node lists this office's first.

import type { Resource } from './types';

/** The name for a place that is not grouped by office: another office's room names that office. */
export const roomLabel = ({ name, local, owner }: Resource): string => (local ? name : `${name} (${owner.name})`);

/** Groups rooms in the node's order. */
export function byOffice(rooms: Resource[]): { id: string; office: string; rooms: Resource[] }[] {
  const owners = new Map(rooms.map(({ owner }) => [owner.office, owner.name]));
  return [...owners].map(([id, office]) => ({ id, office, rooms: rooms.filter(({ owner }) => owner.office === id) }));
}
