// Changes or deletes an event from one of its occurrences. Each act is one conditional request, and so is its undo.

import type { EditEventBody, EditResult } from '../lib/answers';
import { Problem, ask, segment } from '../lib/api';
import type { Undo } from '../lib/notices.svelte';
import { contested, isSame } from '../lib/patch';
import { affectsPolicy, writeAndWarn, writePolicy } from '../lib/surprises';
import type { JsonObject, Occurrence } from '../lib/types';
import type { Scope } from './moving';
import { occurrenceIn } from './recurrence';
import { sameNow } from './where';
import { Contested, newUid, seenOf, type Seen } from './writes';

/** The statuses with which the node refuses an undo: a later change would be lost, or the edit is too old. */
const NOT_UNDONE = [412, 422];

/** The node has a default for each member. */
type Edit = Partial<EditEventBody>;

/** Sending it again repeats nothing, because of its key. */
export interface EditRequest {
  uid: string;
  etag: string;
  key: string;
  body: Edit;
}

/** A request about an event as its user saw it. Without a scope, it is about the event as a whole. */
export function requestFor({ uid, etag, recurrence_id }: Occurrence, scope: Scope | null, act: Edit): EditRequest {
  const chosen = scope === null || recurrence_id === null ? {} : { recurrence_id, scope };
  return { uid, etag, key: newUid(), body: { ...chosen, ...act } };
}

export async function sendEdit({ uid, etag, key, body }: EditRequest): Promise<EditResult> {
  const write = affectsPolicy(uid) ? writePolicy : writeAndWarn;
  const headers = { 'if-match': `"${etag}"`, 'idempotency-key': key };
  return (await write<EditResult>('POST', `/v1/events/${segment(uid)}/edit`, body, headers)).body;
}

export const isStale = (error: unknown): boolean => error instanceof Problem && error.isStale;

export function undoOf({ undo: id }: EditResult): Undo | undefined {
  if (!id) return undefined;
  return async () => {
    try {
      await ask('POST', `/v1/edits/${id}/undo`);
      return true;
    } catch (error) {
      if (error instanceof Problem && NOT_UNDONE.includes(error.status)) return false;
      throw error;
    }
  };
}

/** The occurrence as it is after a colleague's change. Throws `Contested` if that changed a field of the patch. */
export async function rebase(seen: Occurrence, scope: Scope, patch: JsonObject): Promise<Occurrence> {
  const now = await sameNow(seen);
  if (now.etag === seen.etag) return seen;

  const ofOccurrence = contested(occurrenceIn(seenOf(seen), seen).event, now.event, patch);
  // The patch's start is the occurrence's, and not the series'.
  const ofAll = { ...patch };
  delete ofAll.start;
  const ofSeries = scope === 'one' ? [] : contested(seen.master, now.master, ofAll);
  const theirs = [...ofOccurrence, ...ofSeries.filter((value) => !ofOccurrence.some((known) => isSame(known, value)))];
  if (theirs.length > 0) throw new Contested(theirs, seenOf(now));
  return now;
}

/** An occurrence in a version of its event that the user has chosen to overwrite. */
export const seenOver = (occurrence: Occurrence, over?: Seen): Occurrence => (over ? occurrenceIn(over, occurrence) : occurrence);

/** Brings back a date that was left out of a series. */
export const unskip = (occurrence: Occurrence, id: string): Promise<EditResult> =>
  sendEdit(requestFor(occurrence, null, { patch: { recurrenceOverrides: { [id]: null } } }));

/** Lets a canceled date take place after all, or brings back all that was deleted with a canceled event. */
export function restore(occurrence: Occurrence): Promise<EditResult> {
  const isOneDate = occurrence.master.status !== 'cancelled';
  return sendEdit(isOneDate ? requestFor(occurrence, 'one', { patch: { status: 'confirmed' } }) : requestFor(occurrence, null, { restore: true }));
}

/** The members of a request that exchange one room for another. An empty ID stands for none. */
export function roomChange(before: string, after: string): Edit {
  if (before === after) return {};
  return { ...(before !== '' && { release: before }), ...(after !== '' && { book: after }) };
}
