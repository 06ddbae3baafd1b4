// Moves a policy's meetings, or gives them a room. The node turns a move into a change to the policy's terms.

import { directory } from '../lib/directory.svelte';
import { notices } from '../lib/notices.svelte';
import { isSame } from '../lib/patch';
import { t } from '../lib/texts';
import type { Occurrence } from '../lib/types';
import { timesOf, zoneOf, type Scope, type Span } from './moving';
import { requestFor, roomChange, sendEdit } from './scoped';
import { SeriesChanged, TIMES, lacksRoom, look } from './writes';

export function tellMeeting({ master }: Occurrence, isPending: boolean | undefined, done: string) {
  notices.tell(isPending ? t.event.pending(master.title ?? '') : done);
}

/** The occurrence with its series' current ETag. A change to the policy's text alters that, and must not block a move. */
async function current(occurrence: Occurrence): Promise<Occurrence> {
  const { etag, event } = await look(occurrence.uid);
  if ([...TIMES, 'duration'].some((name) => !isSame(occurrence.master[name], event[name]))) throw new SeriesChanged();
  return { ...occurrence, etag };
}

export async function moveMeeting(occurrence: Occurrence, span: Span, scope: Scope, reason?: string) {
  const { start, duration } = timesOf(span, zoneOf(occurrence.master));
  const act = { patch: { start, duration }, ...(reason && { reason }) };
  const { pending } = await sendEdit(requestFor(await current(occurrence), scope, act));
  tellMeeting(occurrence, pending, t.event.moved(occurrence.master.title ?? ''));
}

/** Gives the meetings another room at this office. An empty ID stands for none. */
export async function changeMeetingRoom(occurrence: Occurrence, before: string, after: string) {
  const exchange = async (from: string, to: string) => sendEdit(requestFor(await current(occurrence), null, roomChange(from, to)));
  await exchange(before, after);

  const isLost = await lacksRoom(occurrence.uid, after);
  const text = isLost ? t.event.bookingLost(directory.roomName(after)) : t.event.saved(occurrence.master.title ?? '');
  notices.tell(text, () => exchange(after, before).then(() => true));
}
