// Loads the policy-by-office overview. The first page appears at once, and the others are appended as they arrive.

import { untrack } from 'svelte';
import type { Course, DraftSummary, Overview, OverviewOffice, OverviewPolicy, Standing } from '../lib/answers';
import { explain, get, withQuery } from '../lib/api';
import { onePage, reading, type Fetch } from '../lib/read.svelte';
import { href } from '../lib/route.svelte';
import { endOf } from '../lib/time';

/** The bits of an office's progress on one policy. */
export const [APPLIES, RECEIVED, CONFIRMED, SIGNED_OFF, OVERDUE, OPEN, LATE, MISSED] = [1, 2, 4, 8, 16, 32, 64, 128];

/** The state of integrations changes without an entry in the log, so no change announces it. */
const SYSTEMS_MS = 5000;

type Lists = 'office_courses' | 'applies_to' | 'received' | 'confirmed' | 'signed_off' | 'overdue' | 'open' | 'late' | 'missed' | 'standings' | 'signed_on' | 'due_on';

export interface Progress {
  bits: number;
  standing: Standing | undefined;
  signedOn: string | null | undefined;
  dueOn: string | null | undefined;
}

/** A policy's dates at one office, or in the whole network. */
export interface DatedCourse extends Course {
  sign_off_days: string[];
}

export interface Row extends Omit<OverviewPolicy, Lists> {
  /** By office key. */
  progress: Record<string, Progress>;
  /** Each with the keys of the offices that have it. */
  courses: (DatedCourse & { offices: string[] })[];
}

/** The day whose standings to show. Empty means today. `isAsKnown` also ignores everything that was written later. */
export interface Viewpoint {
  day: string;
  isAsKnown: boolean;
}

interface Page {
  rows: Row[];
  drafts: DraftSummary[];
  offices: OverviewOffice[];
  next: string | null;
}

function pageOf({ offices, policies, drafts = [], next }: Overview): Page {
  const rows = policies.map(({ office_courses = [], applies_to, received, confirmed, signed_off, overdue, open, late, missed, standings, signed_on, due_on, ...policy }) => {
    const bits = offices.map(() => 0);
    for (const [bit, indexes] of [[APPLIES, applies_to], [RECEIVED, received], [CONFIRMED, confirmed], [SIGNED_OFF, signed_off], [OVERDUE, overdue], [OPEN, open], [LATE, late], [MISSED, missed]] as const) {
      for (const index of indexes) bits[index]! |= bit;
    }
    const progress = applies_to.map((index, place) => [offices[index]!.office, { bits: bits[index]!, standing: standings[place], signedOn: signed_on[place], dueOn: due_on[place] }] as const);
    const courses = office_courses.map((course) => ({ ...course, offices: course.offices.map((index) => offices[index]!.office) }));
    return { ...policy, title: policy.title || policy.policy, courses, progress: Object.fromEntries(progress) };
  });
  return { rows, drafts, offices, next };
}

/** Records the path, so that one date's answer is never shown under another date. */
const withPath: Fetch = async (path, signal) => `[${JSON.stringify(path)},${await onePage(path, signal)}]`;

export const queryOf = ({ day, isAsKnown }: Viewpoint) => ({ on: day, as_of: isAsKnown ? endOf(day) : '' });

/** Opens a policy as of the viewpoint, at the passage with these words. Only the report can ignore what was written later. */
export function linkOf({ policy }: Row, { day, isAsKnown }: Viewpoint, words = ''): string {
  if (isAsKnown) return href('report', day, policy);
  return href('policies', policy, ...(day ? [day] : []), ...(words ? ['find', words] : []));
}

const officesOf = (pages: Page[]) => Object.values(Object.fromEntries(pages.flatMap((page) => page.offices).map((office) => [office.office, office]))).sort((a, b) => a.name.localeCompare(b.name));

/** Reads all pages once. */
export async function loadOverview(viewpoint: Viewpoint): Promise<{ rows: Row[]; offices: OverviewOffice[] }> {
  const pages: Page[] = [];
  do pages.push(pageOf(await get<Overview>(withQuery('/v1/report/overview', { ...queryOf(viewpoint), after: pages.at(-1)?.next ?? '' }))));
  while (pages.at(-1)!.next);
  return { rows: pages.flatMap((page) => page.rows), offices: officesOf(pages) };
}

/** Call in a component. With `words`, it has only matching policies, and none while they are empty. */
export function readOverview(viewpoint: () => Viewpoint, words?: () => string) {
  const query = () => ({ ...queryOf(viewpoint()), words: words?.() });
  const path = $derived(withQuery('/v1/report/overview', query()));
  let later = $state.raw<Page[]>([]);
  let problem = $state<string | null>(null);
  let attempts = $state(0);
  // Reloading thousands of policies after every change would keep the node busy.
  const isSmall = (): boolean => !first?.next;
  const read = reading(() => words?.() !== '' && path, ([path, overview]: [string, Overview]) => ({ path, ...pageOf(overview) }), ({ entries }) => entries > 0 && isSmall(), undefined, withPath);
  const first = $derived(read.value?.path === path ? read.value : undefined);
  const cursor = $derived(read.askedAt > 0 && first?.next);

  $effect(() => {
    void [attempts, path];
    [later, problem] = [[], null];
    const stop = new AbortController();
    const load = async (after: string) => {
      const page = pageOf(await get<Overview>(withQuery('/v1/report/overview', { ...untrack(query), after }), stop.signal));
      if (stop.signal.aborted) return;
      later = [...later, page];
      if (page.next) await load(page.next);
    };
    if (cursor) load(cursor).catch((error: unknown) => stop.signal.aborted || (problem = explain(error)));
    return () => stop.abort();
  });

  $effect(() => {
    const timer = setInterval(() => {
      if (isSmall() && document.visibilityState === 'visible') read.soon();
    }, SYSTEMS_MS);
    return () => clearInterval(timer);
  });

  const pages = $derived(first ? [first, ...later] : []);
  const rows = $derived(pages.flatMap((page) => page.rows));
  const offices = $derived(officesOf(pages));
  return {
    get rows() { return rows; },
    get drafts() { return pages.flatMap((page) => page.drafts); },
    get offices() { return offices; },
    get isComplete() { return pages.at(-1)?.next === null; },
    get isLive() { return isSmall(); },
    get problem() { return read.problem ?? problem; },
    refresh() {
      attempts += 1;
      read.again();
    },
  };
}
