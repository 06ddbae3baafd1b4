// Policy dates in a calendar. A *flag* marks a day on which a policy starts, changes or ends, or has a deadline or a sign-off due.

import type { DueSignOff, PolicySpan } from '../lib/answers';
import { href } from '../lib/route.svelte';
import { t } from '../lib/texts';
import { dayAfter, readersLocale } from '../lib/time';
import type { Agenda } from '../lib/types';
import { datesOf } from '../policies/dates';
import { dueTime, midnightOf, withMoment } from '../policies/midnight';
import { isAmendment, isFirstProposal, isPart, isPolicy, isPolicyMeeting, parentOf } from './effective';
import type { SavedEntry } from './entries';

/** In the order in which a day lists them, so a crowded day leaves out the last ones. */
const KINDS = ['overdue', 'due', 'adopted', 'ending', 'proposed', 'signed'] as const;

export interface Flag {
  day: string;
  /** Precedes the text. A narrow cell leaves it to the icon and the color, so that the title has room. */
  prefix?: string;
  text: string;
  href: string;
  kind: (typeof KINDS)[number];
}

const collator = new Intl.Collator(readersLocale, { numeric: true });

export const compareFlags = (a: Flag, b: Flag): number =>
  a.day.localeCompare(b.day) || KINDS.indexOf(a.kind) - KINDS.indexOf(b.kind) || collator.compare(a.text, b.text);

/** The first and last day of a span in force. */
export function spanFlags({ policy, title, disputed, from, until }: PolicySpan): Flag[] {
  const label = disputed ? `[${t.policies.labels.disputed}] ` : '';
  return edgeFlags(label + title, { start: from, end: until ?? '' }, { href: href('policies', policy), kind: 'adopted' });
}

/** A first proposal has no span yet, so its days come from the agenda. */
export function proposalFlags(view: Agenda['events'][number]): Flag[] {
  if (!isPolicy(view.event) || !isFirstProposal(view) || view.event.status === 'cancelled') return [];

  const policy = view.event['fasti:policy']?.id ?? view.uid;
  const title = `${view.event.title ?? policy} (${t.policies.stages.proposed})`;
  return edgeFlags(title, datesOf(view.event), { href: href('policies', policy), kind: 'proposed' });
}

export function signOffFlag({ policy, title, request, due, state, signed }: DueSignOff): Flag {
  if (signed) return { day: due, kind: 'signed', prefix: `${t.evidence.signedOff}: `, text: title, href: href('policies', policy) };

  const kind = state === 'open' ? 'due' : 'overdue';
  return { day: due, kind, prefix: `${t.terms.due}: `, text: withMoment(title, dueTime(due)), href: href('policies', policy, 'sign-off', request) };
}

/** Whether an entry is a policy's deadline, amendment or stay. The node lists those as all-day events. */
export const isPolicyDate = ({ occurrence: { uid }, isCancelled }: SavedEntry): boolean => isPart(uid) && !isPolicyMeeting(uid) && !isCancelled;

/** The flag for an entry that `isPolicyDate`. An amendment opens the terms of its own day. */
export function entryFlag({ title, start, occurrence }: SavedEntry): Flag {
  const day = start.slice(0, 10);
  const policy = parentOf(occurrence.master) ?? '';
  const kind = isFirstProposal(occurrence) ? 'proposed' : 'adopted';
  if (isAmendment(occurrence.uid)) return { day, kind, text: withMoment(title, midnightOf(day)), href: href('policies', policy, day) };
  return { day, kind, text: title, href: href('policies', policy) };
}

function edgeFlags(title: string, { start, end }: { start: string; end: string }, common: Pick<Flag, 'href' | 'kind'>): Flag[] {
  const flags: Flag[] = [];
  if (start !== '') flags.push({ ...common, day: start, text: withMoment(t.calendar.begins(title), midnightOf(start)) });
  const kind = common.kind === 'adopted' ? 'ending' : common.kind;
  if (end !== '' && end !== start) flags.push({ ...common, kind, day: end, text: withMoment(t.calendar.ends(title), midnightOf(dayAfter(end))) });
  return flags;
}
