// What others did since this browser was here last.

import { isPart, isPolicy } from '../calendar/effective';
import type { ChangeList } from '../lib/answers';
import { get, segment, withQuery } from '../lib/api';
import { directory } from '../lib/directory.svelte';
import { reading } from '../lib/read.svelte';
import { eventHref, href } from '../lib/route.svelte';
import { login } from '../lib/session.svelte';
import { t } from '../lib/texts';
import { atDay, atHour, readersZone, rezoned } from '../lib/time';
import type { CalendarEvent, Edit, Policy } from '../lib/types';
import { decisionWords } from '../policies/status';
import { signer } from '../views/said';

const SEEN = 'fasti-seen';
const SHOWN = 12;
/** The most changes that the node lists at once. */
const LATEST = 200;
/** Read once: whoever opens one of the list and comes back finds the others still there. */
let before = localStorage.getItem(SEEN);

interface Happened {
  uid: string;
  text: string;
  time: number;
  href: string;
}

interface News {
  all: Happened[];
  isCut: boolean;
}

/** The listed events by UID, each with the number of its last change, so that only changed ones are read again. */
type Known = Map<string, { number: number; item: Happened | null }>;

/** Call in a component. The list follows changes, which count as seen only in a visible tab. */
export function readNews(isReady: () => boolean, isRelevant: (uid: string) => boolean) {
  const known: Known = new Map();
  return reading(() => isReady() && '/v1/changes', (news: News) => news, undefined, undefined, async (_, signal) => {
    const { seen, ...news } = await since(login.now?.office ?? '', directory.me?.author ?? login.now?.name ?? null, isRelevant, known);
    if (!signal.aborted && !document.hidden) seen();
    return JSON.stringify(news);
  });
}

/** Gives what happened, and what says that it was seen. */
async function since(office: string, person: string | null, isRelevant: (uid: string) => boolean, known: Known): Promise<News & { seen: () => void }> {
  // Numbers jump after a restore, so only the node can tell whether more changes follow. Without a limit, it lists the latest.
  const list = (limit?: number) => get<ChangeList>(withQuery('/v1/changes', { after: before ?? undefined, limit }));
  const first = await list(before === null ? 1 : LATEST);
  const { changes, last } = first.next && before !== null ? await list() : first;
  const seen = () => localStorage.setItem(SEEN, String(last));
  // Whoever comes for the first time has missed nothing.
  if (before === null) {
    before = String(last);
    return { all: [], isCut: false, seen };
  }
  const byOthers = changes.filter((it) => it.office !== office || (it.person ?? null) !== person);
  const entries = new Set(byOthers.map((it) => it.entry));
  const uids = [...new Set(byOthers.reverse().flatMap((it) => it.uids))].filter((uid) => !isPart(uid) && isRelevant(uid));
  const isCut = uids.length > SHOWN || first.next !== undefined;
  const listed = uids.slice(0, SHOWN);
  for (const uid of known.keys()) if (!listed.includes(uid)) known.delete(uid);
  const describe = async (uid: string) => {
    const { number } = changes.filter((change) => change.uids.includes(uid)).at(-1)!;
    if (known.get(uid)?.number !== number) known.set(uid, { number, item: await told(uid, entries) });
    return known.get(uid)!.item;
  };
  const all = await Promise.all(listed.map((uid) => describe(uid).catch(() => null)));
  return { all: all.filter((it) => it !== null), isCut, seen };
}

async function told(uid: string, entries: Set<string>): Promise<Happened | null> {
  const path = `/v1/events/${segment(uid)}`;
  const [event, { edits }] = await Promise.all([get<CalendarEvent>(`${path}?version=effective`), get<{ edits: Edit[] }>(`${path}/history?limit=20`)]);
  const theirs = edits.filter((it) => entries.has(it.entry));
  // A decision can come with an edit, as when a rejection restores the approved text.
  const latest = theirs.filter(({ time }) => time === theirs.at(-1)?.time);
  const last = latest.find(({ decision }) => decision) ?? latest.at(-1);
  if (!last) return null;
  const fields = new Set(theirs.flatMap((it) => it.fields));
  if (isPolicy(event) || edits.some((edit) => edit.decision)) {
    const approval = await get<Policy>(`/v1/policies/${segment(uid)}`);
    const edited = approval.changed ? t.policies.proposedChange : fields.has('@type') ? t.policies.publishedIt : t.policies.wrote;
    const what = decisionWords(last) ?? edited;
    return { uid, time: last.time, href: href('policies', uid), text: `${event.title ?? uid}: ${signer(last)} ${what}` };
  }
  // It came and went unseen.
  if (fields.has('@type') && event.status === 'cancelled') return null;
  const { did } = t.today;
  const isMoved = fields.has('start') && !fields.has('@type');
  const what =
    event.status === 'cancelled' ? did.cancelled
    : fields.has('@type') ? did.added
    : isMoved ? did.moved
    : fields.has('title') ? did.renamed
    : did.edited;
  const start = event.start ? rezoned(event.start, event.timeZone ?? readersZone, readersZone) : '';
  const to = what === did.moved ? ` ${t.today.movedTo(event.showWithoutTime ? atDay(start) : `${atDay(start)}, ${atHour(start)}`)}` : '';
  return { uid, time: last.time, href: eventHref(uid, event), text: t.today.changed(signer(last), event.title ?? uid, what) + to };
}
