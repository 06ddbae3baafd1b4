// The effective version of an event, which calendars show. The node sends its labels apart from its text.

import type { Labels } from '../lib/answers';
import { t } from '../lib/texts';
import type { ApprovalStatus, CalendarEvent } from '../lib/types';

const PART_PREFIX = 'fasti-part-';

interface View {
  event: CalendarEvent;
  approval?: ApprovalStatus | undefined;
  labels?: Labels | undefined;
}

export const isPolicy = (event: CalendarEvent): boolean => event['fasti:policy'] !== undefined;

/** Whether a UID belongs to a policy's meeting or deadline. The node derives these events from the terms. */
export const isPart = (uid: string): boolean => uid.startsWith(PART_PREFIX);

export const isPolicyMeeting = (uid: string): boolean => isPart(uid) && uid.includes('-meeting');

/** Whether a UID belongs to the event that marks the day on which a policy changes. */
export const isAmendment = (uid: string): boolean => isPart(uid) && uid.includes('-from-');

/** Whether a UID belongs to one of this office's sign-off requests. The web calendar shows those as flags, not as events. */
export const isSignOff = (uid: string): boolean => isPart(uid) && uid.includes('-sign-off-');

/** The ID of the policy that sets a meeting or deadline. */
export const parentOf = (event: CalendarEvent): string | undefined => event['fasti:partOf']?.policy;

/** Whether the effective version can differ from the working copy. */
export const hasVersions = ({ event, approval }: View): boolean => approval !== undefined || isPolicy(event);

export const isApproved = ({ approval }: View): boolean => approval?.state === 'approved';

/** The label for a missing room on one day. The node lists only a series' first few days, so later ones need their bookings. */
export function roomLabelOn({ labels }: View, day: string, lacksRoom: boolean): string {
  if (!labels?.room) return '';

  const { taken, days, more } = labels.room;
  const isListed = days.length === 0 || days.includes(day);
  const isAmongMore = more && lacksRoom && day > days[0]!;
  if (!isListed && !isAmongMore) return '';
  return `[${taken ? t.policies.labels.roomTaken : t.policies.labels.roomNotBooked}] `;
}

/** Whether it is a first proposal, or one of its meetings, deadlines or amendments. */
export const isFirstProposal = ({ labels }: View): boolean => labels?.review === 'proposed';

/** The label before the title, in the reader's language. */
export const labelOf = ({ labels }: View): string => (labels?.review ? `[${t.policies.labels[labels.review]}] ` : '');

/** The node shows the booked room as the location of an event that has none. No form may write that back. */
export function contentOf({ event }: View): CalendarEvent {
  const { locations, ...rest } = event;
  return locations?.['1']?.['fasti:booked'] === true && Object.keys(locations).length === 1 ? rest : event;
}
