// The effective version of an event, which calendars show. The node adds labels and notes to it that are not content.

import { t } from '../lib/texts';
import type { ApprovalStatus, CalendarEvent } from '../lib/types';

const PART_PREFIX = 'fasti-part-';
const LABEL = /^\[(Proposed|Disputed)\] /;
/** Calendar apps get one title for a whole series, so this label names the days that it is about. */
const ROOM_LABEL = /^(\[Room (?:taken|not booked)) on (\d{4}-\d\d-\d\d[^\]]*)\] ?/;
const NOTES = /^(\[Fasti\] .*(\n|$))+\n?/;
const LINKS = /(^|\n\n)(Link: \S+(\n|$))+$/;

interface View {
  event: CalendarEvent;
  approval?: ApprovalStatus | undefined;
}

export const isPolicy = (event: CalendarEvent): boolean => event['fasti:policy'] !== undefined;

/** Whether a UID belongs to a policy's meeting or deadline. The node derives these events from the terms. */
export const isPart = (uid: string): boolean => uid.startsWith(PART_PREFIX);

export const isPolicyMeeting = (uid: string): boolean => isPart(uid) && uid.includes('-meeting');

/** Whether a UID belongs to the event that marks the day on which a policy changes. */
export const isAmendment = (uid: string): boolean => isPart(uid) && uid.includes('-from-');

/** Whether a UID belongs to one of this office's sign-off requests. The web calendar shows those as flags, not as events. */
export const isSignOff = (uid: string): boolean => isPart(uid) && uid.includes('-sign-off-');

/** Whether the node's title for a deadline or an amendment marks it as part of a first proposal. */
export const isProposedPart = (title: string | undefined): boolean => title?.match(LABEL)?.[1] === 'Proposed';

/** The ID of the policy that sets a meeting or deadline. */
export const parentOf = (event: CalendarEvent): string | undefined => event['fasti:partOf']?.policy;

/** Whether the effective version can differ from the working copy. */
export const hasVersions = ({ event, approval }: View): boolean => approval !== undefined || isPolicy(event);

export const isApproved = ({ approval }: View): boolean => approval?.state === 'approved';

/** A series' room label as it applies to one day. It names only the first few days, so later ones need their bookings. */
export function roomLabelOn(title: string | undefined, day: string, lacksRoom: boolean): string {
  const [, opening, days = ''] = ROOM_LABEL.exec(title ?? '') ?? [];
  return (opening && days.includes(day)) || (days.endsWith(' more') && lacksRoom && day > days.slice(0, 10)) ? `${opening}] ` : '';
}

const withoutRoomDays = (event: CalendarEvent): CalendarEvent => (ROOM_LABEL.test(event.title ?? '') ? { ...event, title: event.title!.replace(ROOM_LABEL, '') } : event);

/** The node shows the booked room as the location of an event that has none. The web UI lists bookings instead. */
function withoutBookedRoom(event: CalendarEvent): CalendarEvent {
  const { locations, ...rest } = event;
  return locations?.['1']?.['fasti:booked'] === true && Object.keys(locations).length === 1 ? rest : event;
}

/** The node labels only a first proposal. */
export const isFirstProposal = ({ event, approval }: View): boolean => approval !== undefined && event.title?.includes('[Proposed] ') === true;

/** The label before the title, in the reader's language. */
export function labelOf({ event, approval }: View): string {
  const ofPart = parentOf(event) === undefined ? undefined : withoutRoomDays(event).title?.match(LABEL)?.[1];
  if (approval?.disputed || ofPart === 'Disputed') return `[${t.policies.labels.disputed}] `;
  return isFirstProposal({ event, approval }) || ofPart === 'Proposed' ? `[${t.policies.labels.proposed}] ` : '';
}

/** The event without the node's additions, so that no form can write them back. */
export function contentOf(view: View): CalendarEvent {
  const shown = withoutBookedRoom(withoutRoomDays(view.event));
  if (!hasVersions(view) && parentOf(shown) === undefined) return shown;
  const { description = '', ...event } = shown;
  if (labelOf(view) !== '') event.title = (event.title ?? '').replace(LABEL, '');
  const { approval } = view;
  // The node lists only addresses from these members.
  const sources = isPolicy(event) ? JSON.stringify([event['fasti:policy']?.payload, event.links]) : '';
  const isAdded = (links: string) => links.trim().split('\n').every((line) => sources.includes(JSON.stringify(line.slice('Link: '.length))));
  const text = (approval !== undefined ? description.replace(NOTES, '') : description).replace(LINKS, (links) => (isAdded(links) ? '' : links));
  return text === '' ? event : { ...event, description: text };
}
