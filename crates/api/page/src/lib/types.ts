// What the page works with: the node's answers, whose shapes answers.ts has from the API's description, and what it makes
// of them.

import type { Event, Occurrence as Time } from './answers';

export type {
  Agenda,
  Booking,
  Calendar as CalendarInfo,
  Change,
  Conflict,
  Delivery,
  Edit,
  Event as CalendarEvent,
  Member,
  Policy,
  PolicyReport,
  Report,
  Resource,
  Session,
  Status,
  Subscription,
} from './answers';

export type JsonObject = { [name: string]: unknown };

/** An occurrence with its event, as it has it. */
export interface Occurrence extends Time {
  etag: string;
  /** The office that made it. */
  office: string | undefined;
  event: Event;
  /** The event itself: the series, if it is one of several. */
  master: Event;
}
