// States a conflict in one sentence, for its card and for notifications.

import { t } from '../lib/texts';
import { atDay, atWall, atZoned } from '../lib/time';
import type { Conflict } from '../lib/types';
import { listOf } from '../policies/schedule';
import { signer } from '../views/said';

const { fields } = t.needs;
const FIELDS: Record<string, string> = { title: fields.title, description: fields.description, start: fields.times, duration: fields.times };

export const isOfPolicy = ({ uid = '' }: Conflict): boolean => uid.startsWith('policy-');

/** Whether the choices are whole versions: for a pending change or a dispute. */
export const isOfVersions = ({ kind }: Conflict): boolean => kind === 'approval' || kind === 'dispute';

/** Whether the user can settle a pending change or a dispute. */
export const awaitsUser = ({ choices }: Conflict): boolean => choices.some(({ keep, may }) => may && keep !== 'restore');

/** Whether an amendment conflicts with a change to an earlier period. Its choices are then words, not values. */
export const isOutdated = (conflict: Conflict): boolean => Boolean(conflict.card?.amendment) && offers(conflict, 'as-written');

/** Whether an amendment's conflict outlasted an erasure. Its choice `earlier` then takes the preceding period's whole value. */
export const outlastedErasure = ({ card }: Conflict): boolean => card?.outlasted_erasure === true;

/** Whether two authors changed one term from different days. After a rejection or an erasure, both choices are by one author instead. */
export function hasRivalAmendment({ card }: Conflict): boolean {
  const earlier = card?.choices.find(({ keep }) => keep === 'earlier');
  const asWritten = card?.choices.find(({ keep }) => keep === 'as-written');
  return earlier !== undefined && earlier.by?.entry !== asWritten?.by?.entry;
}

/** Whether a request consists only of conflicts that are listed too. Their cards then stand for it. */
export function isCoveredBy({ card }: Conflict, listed: { id: string }[]): boolean {
  if (!card?.only_conflicts) return false;
  return (card.conflicts ?? []).every(({ id }) => listed.some((other) => other.id === id));
}

/** Whether an amendment was removed and edited concurrently. */
export const isOfRemoval = ({ path = '' }: Conflict): boolean => path.endsWith('/fasti:removed');

export function summaryOf(conflict: Conflict): string {
  const { title, resource = '', values } = conflict;
  const [first = t.needs.somebody, second = t.needs.somebody] = values.map(signer);
  switch (conflict.kind) {
    case 'field':
      return summaryOfField(conflict);
    case 'time':
      return t.needs.field(title, isOfPolicy(conflict) ? fields.dates : fields.times);
    case 'cancelled':
      return t.needs.cancelled(title);
    case 'occurrence':
      return t.needs.occurrence(first, atDay((values[0]?.value as { recurrenceId: string }).recurrenceId), title, second);
    case 'booking': {
      const bookings = values.map(({ value }) => value as { title: string; start: string });
      return values.length > 1 ? t.needs.booking(t.needs.holder(bookings[0]!.title, values[0]!.name), resource, atZoned(bookings.at(-1)!.start), title) : t.needs.taken(resource, title);
    }
    case 'moved':
      return t.needs.moved(first, title, resource);
    case 'approval': {
      const authors = listOf([...new Set(conflict.card?.authors?.map(signer))]) || first;
      return awaitsUser(conflict) ? t.needs.changed(authors, title) : `${title}: ${t.review.changeBy(authors)}`;
    }
    case 'dispute':
      return t.needs.disputed(title);
    case 'fork':
      return t.needs.fork(title);
  }
}

function summaryOfField(conflict: Conflict): string {
  const { title, path = '', card } = conflict;
  if (card?.amendment) {
    const day = atWall(card.amendment, true);
    if (hasRivalAmendment(conflict)) return t.needs.rivalAmendments(title, day);
    if (isOutdated(conflict)) return (outlastedErasure(conflict) ? t.needs.erasedConflict : offers(conflict, 'earlier') ? t.needs.clashes : t.needs.outdated)(title, day);
    if (isOfRemoval(conflict) && !card.blocks_approval) return t.needs.editedRemoved(title, day);
  }
  if (card?.blocks_approval) return t.needs.editedRejected(title);
  if (isOfPolicy(conflict) && card?.field === 'description') return t.needs.field(title, fields.text);
  return t.needs.field(title, Object.hasOwn(FIELDS, path) ? FIELDS[path]! : path.startsWith('locations') ? fields.place : fields.other);
}

const offers = ({ choices }: Conflict, word: string) => choices.some(({ keep }) => keep === word);
