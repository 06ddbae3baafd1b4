// A meeting's people (RFC 8984, section 4.4.6), and the patches that invite and remove them.

import { directory } from '../lib/directory.svelte';
import { isObject } from '../lib/patch';
import type { CalendarEvent, JsonObject } from '../lib/types';

export const RESPONSES = ['accepted', 'declined', 'tentative'] as const;
export type Response = (typeof RESPONSES)[number] | 'needs-action';

export interface Invitee {
  address: string;
  name: string;
}

export interface Attendee extends Invitee {
  id: string;
  response: Response;
  isOrganizer: boolean;
  isOptional: boolean;
}

const INTERNAL = '.fasti.invalid';

const addressIn = (uris: unknown) => (isObject(uris) && typeof uris.imip === 'string' ? uris.imip.trim().toLowerCase().replace(/^mailto:/, '') : '');

/** Whether Fasti made the address, for a user who has no email address. */
export const isInternal = (address: string): boolean => address.endsWith(INTERNAL);

/** Other offices share only addresses, such as ann-lee@denver.fasti.invalid, whose spelling is not the name's. */
export const nameOf = (address: string): string => (isInternal(address) ? address.split('@')[0]! : address);

/** The office of an internal address, or the email address itself. */
export function originOf(address: string): string {
  if (!isInternal(address)) return address;
  const label = address.slice(address.indexOf('@') + 1, -INTERNAL.length);
  return directory.offices.find(({ name }) => name.toLowerCase().replaceAll(' ', '-') === label)?.name ?? label;
}

/** Without rooms. The organizer comes first. */
export function attendeesOf(event: CalendarEvent): Attendee[] {
  if (!isObject(event.participants)) return [];
  const organizer = addressIn(event.replyTo);
  const people = Object.entries(event.participants).flatMap(([id, participant]): Attendee[] => {
    if (!isObject(participant)) return [];
    const { name, kind, sendTo, participationStatus } = participant;
    const [address, roles] = [addressIn(sendTo), isObject(participant.roles) ? participant.roles : {}];
    if (kind === 'location' || kind === 'resource' || address.endsWith('@fasti.invalid')) return [];
    const isOrganizer = organizer === '' ? roles.owner === true : address === organizer;
    const response = RESPONSES.find((known) => known === participationStatus) ?? (isOrganizer ? 'accepted' : 'needs-action');
    const stored = typeof name === 'string' && name !== '' ? name : nameOf(address);
    return [{ id, address, name: directory.isMe(address) ? directory.me!.name : stored, response, isOrganizer, isOptional: roles.optional === true }];
  });
  return people.sort((a, b) => Number(b.isOrganizer) - Number(a.isOrganizer) || a.name.localeCompare(b.name));
}

/** The user's response, if they are invited to another person's meeting. */
export const ownResponse = (event: CalendarEvent): Response | undefined =>
  attendeesOf(event).find(({ address, isOrganizer }) => directory.isMe(address) && !isOrganizer)?.response;

/** The attendees that a form can add and remove. */
export const inviteesOf = (event: CalendarEvent): Invitee[] =>
  attendeesOf(event).filter(({ address, isOrganizer }) => address !== '' && !isOrganizer).map(({ address, name }) => ({ address, name }));

/** Derived from the address, so that two offices that invite the same person create one participant. */
const participantId = (address: string) => address.replace(/[^a-z0-9-]/gu, (character) => `_${character.codePointAt(0)!.toString(16)}`).slice(0, 255);

const participant = ({ address, name }: Invitee, more: JsonObject) => ({ '@type': 'Participant', name, sendTo: { imip: `mailto:${address}` }, ...more });

/** The merge patch from one list of invitees to another. The user who invites the first one becomes the organizer. */
export function invitationPatch(event: CalendarEvent, before: Invitee[], after: Invitee[]): JsonObject {
  const lacks = (list: Invitee[]) => ({ address }: Invitee) => !list.some((other) => other.address === address);
  const [current, added] = [attendeesOf(event), after.filter(lacks(before))];
  const participants: JsonObject = {};
  for (const { id } of current.filter((attendee) => !lacks(before)(attendee) && lacks(after)(attendee))) participants[id] = null;
  for (const invitee of added.filter(lacks(current))) {
    participants[participantId(invitee.address)] = participant(invitee, { roles: { attendee: true }, expectReply: true });
  }
  const organizer = added.length > 0 && current.length === 0 && event.replyTo === undefined ? directory.me : undefined;
  if (organizer) participants[participantId(organizer.address)] = participant(organizer, { roles: { owner: true, attendee: true }, participationStatus: 'accepted' });
  return { ...(Object.keys(participants).length > 0 && { participants }), ...(organizer && { replyTo: { imip: `mailto:${organizer.address}` } }) };
}
