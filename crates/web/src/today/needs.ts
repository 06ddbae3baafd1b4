// What only this person can decide, in sentences, each with what can be done about it.

import { summaryOf } from '../conflicts/summary';
import type { DutyList, UserDuty } from '../lib/answers';
import { announceWrite, ask, get, segment } from '../lib/api';
import { undoably } from '../lib/notices.svelte';
import { login } from '../lib/session.svelte';
import { writePolicy } from '../lib/surprises';
import { t } from '../lib/texts';
import { atWall, localAt } from '../lib/time';
import type { Conflict, Policy } from '../lib/types';
import { atDue } from '../policies/midnight';
import { attempt, ifMatch } from '../policies/requests';

export interface Choice {
  label: string;
  href?: string;
  /** An action that reports its own result and needs no confirmation. */
  run?: () => Promise<unknown>;
}

export interface Need {
  id: string;
  text: string;
  title: string;
  choices: Choice[];
  overruled?: UserDuty['overruled'];
  quote?: string | null;
  /** Its card replaces the text and the choices. */
  conflict?: Conflict;
  /** The same conflict on a series' other dates. */
  laterDates?: Conflict[];
  isUrgent?: boolean;
  /** Where the event is. */
  href?: string | undefined;
}

/** Words one of the node's duties in the user's language. */
export function needOfDuty(duty: UserDuty): Need {
  if (duty.conflict) return { id: duty.conflict.id, title: duty.conflict.title, text: summaryOf(duty.conflict), choices: [], conflict: duty.conflict };
  const { id, title, subject } = duty;
  const by = duty.by ?? t.needs.somebody;
  const open = (label: string): Choice => ({ label, href: duty.link.slice(1) });
  switch (duty.kind) {
    case 'sign_off': {
      const isUrgent = (duty.days_left ?? 0) < 0;
      const amendment = duty.request === 'original' ? '' : ` ${t.needs.ofAmendment(atWall(duty.request ?? '', true))}`;
      return { id, title, isUrgent, text: (isUrgent ? t.needs.overdue : t.needs.due)(title, atDue(duty.due ?? '')) + amendment, choices: [open(t.needs.signOff)] };
    }
    case 'revise': {
      const run = () => undoably(() => ask('DELETE', `/v1/duties/${segment(id)}`), t.needs.dismissed);
      const wording = { retracted: t.needs.retracted, draft_discarded: t.needs.draftDiscarded, change_discarded: t.needs.discarded };
      const undo = duty.ended ? [{ label: t.frame.undo, run: () => attempt(() => reinstate(duty), t.needs.reinstated(title)) }] : [];
      const decided = duty.overruled?.length ? t.needs.overruled : t.needs.rejected;
      return { id, title, text: (duty.ended ? wording[duty.ended] : decided)(by, title), overruled: duty.overruled, quote: duty.reason, choices: [...undo, open(t.needs.details), ...(login.isUser ? [{ label: t.frame.dismiss, run }] : [])] };
    }
    case 'repair': {
      if (duty.expires !== undefined) {
        const isUrgent = duty.expires <= Date.now();
        return { id, title, isUrgent, text: (isUrgent ? t.needs.tokenExpired : t.needs.tokenExpires)(title, atWall(localAt(duty.expires), true)), choices: [open(t.needs.details)] };
      }
      // Resuming retries pending deliveries at once. It does not help with other failures.
      const run = () => undoably(() => ask('PATCH', `/v1/subscriptions/${segment(subject)}`, { paused: false, seen: { paused: false } }), t.systems.tried(title));
      const retry = duty.retrying ? [{ label: t.needs.deliver, run }] : [];
      return { id, title, text: duty.retrying ? t.needs.system(title, duty.retrying) : t.needs.broken(title), choices: [...retry, open(t.needs.details)] };
    }
    default:
      return { id, title, text: duty.send_back ? t.needs.sendBack(title) : t.needs.approve(by, title), choices: [open(t.needs.read)] };
  }
}

/** Undoes the retraction or discard that a duty reports. The node picks the work itself, so it could undo a later one that the user has not seen. */
async function reinstate({ id, subject }: UserDuty) {
  const path = `/v1/policies/${segment(subject)}`;
  // The revision is read first, so that it covers any change after the check.
  const policy = await get<Policy>(path);
  const { duties } = await get<DutyList>('/v1/duties');
  if (!duties.some((duty) => duty.id === id)) {
    announceWrite();
    throw new Error(t.policies.stale);
  }

  await writePolicy('POST', `${path}/reinstate`, {}, ifMatch(policy));
}

/** A series that lacks its room on 50 dates is one task. The earliest date's item stays, and gets the other dates' conflicts. */
export function withDatesJoined<T extends { conflict?: Conflict }>(items: T[]): (T & { laterDates?: Conflict[] })[] {
  const keyOf = ({ uid, resource }: Conflict) => `${uid} ${resource}`;
  const dateOf = ({ card }: Conflict) => card?.recurrence_id ?? '';
  const displaced = items.flatMap(({ conflict }) => (conflict?.kind === 'booking' ? conflict : []));

  const bySeries = new Map<string, Conflict[]>();
  for (const conflict of displaced.sort((a, b) => dateOf(a).localeCompare(dateOf(b)))) {
    bySeries.set(keyOf(conflict), [...(bySeries.get(keyOf(conflict)) ?? []), conflict]);
  }

  return items.flatMap((item) => {
    if (item.conflict?.kind !== 'booking') return item;
    const [first, ...laterDates] = bySeries.get(keyOf(item.conflict))!;
    return first === item.conflict ? { ...item, laterDates } : [];
  });
}
