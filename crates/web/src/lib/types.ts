// What the page works with: the node's answers, whose shapes answers.ts has from the API's description, and what it makes
// of them.

import type { ApprovalStatus, Collision, Event, Labels, Occurrence as Time } from './answers';

export type {
  Agenda,
  ApprovalStatus,
  Booking,
  Calendar as CalendarInfo,
  Change,
  Conflict,
  Delivery,
  Edit,
  Event as CalendarEvent,
  Evidence,
  Member,
  Policy,
  PolicyMeeting,
  PolicyReport,
  Report,
  Resource,
  Session,
  Status,
  Subscription,
  VersionReport,
} from './answers';

export type JsonObject = { [name: string]: unknown };

/** An occurrence with its event, as it has it. */
export interface Occurrence extends Time {
  etag: string;
  /** The office that made it. */
  office: string | undefined;
  /** Undefined unless the event was proposed or decided on. */
  approval?: ApprovalStatus | undefined;
  /** The series' labels, which are shown before the title. */
  labels?: Labels | undefined;
  /** Whether the user is staff, and the event is not theirs. */
  isLocked?: boolean;
  /** The taken rooms and required meetings that it collides with. */
  collisions?: Collision[] | undefined;
  event: Event;
  /** The event itself: the series, if it is one of several. */
  master: Event;
}
