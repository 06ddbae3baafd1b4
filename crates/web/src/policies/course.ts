// Words a policy's course: the node's standings over time, and the days on which something happens.

import type { Standing, StandingPeriod } from '../lib/answers';
import { dayAfter } from '../lib/time';
import type { DatedCourse, Row } from './overview.svelte';
import { standingWord } from './status';
import { t } from './texts';

export interface KeyDate {
  kind: 'first' | 'last' | 'standing' | 'amendment' | 'deadline' | 'due';
  name: string;
  date: string;
}

/** The standings in which a policy still has terms to amend, and a last day to reach. */
const RUNNING: Standing[] = ['in_force', 'suspended', 'draft'];

/** The course at an office, or without one in the whole network. Undefined if the policy never applies there. */
export function courseOf(row: Row, office: string): DatedCourse | undefined {
  if (office !== '') return row.courses.find(({ offices }) => offices.includes(office));
  return row.courses.length > 0 ? { ...row.course, sign_off_days: row.sign_off_days } : undefined;
}

/** The days on which the policy runs, joined across amendments. */
export function runsOf(row: Row, { periods }: DatedCourse): StandingPeriod[] {
  const runs: StandingPeriod[] = [];
  for (const period of periods) {
    const last = runs.at(-1);
    // A proposal is not adopted on any day, so only its terms tell when it would end.
    const until = period.standing === 'draft' ? row.end : period.until;
    if (last?.standing === period.standing) last.until = until;
    else runs.push({ ...period, until });
  }
  return runs.filter(({ standing }) => RUNNING.includes(standing));
}

/** Earliest first. */
export function keyDatesOf(row: Row, course: DatedCourse): KeyDate[] {
  const dates = course.periods.flatMap((period, index) => turnOf(row, period, course.periods.slice(0, index)) ?? []);
  if (row.standing === 'draft' && row.end) dates.push({ kind: 'last', name: t.policies.last, date: row.end });
  for (const date of course.sign_off_days) dates.push({ kind: 'due', name: t.terms.due, date });
  for (const [name, date] of Object.entries(course.deadlines)) dates.push({ kind: 'deadline', name, date });
  return dates.sort((a, b) => a.date.localeCompare(b.date));
}

/** What happens when a period begins. Undefined if it changes nothing for the reader. */
function turnOf(row: Row, { from: date, standing, superseded_by }: StandingPeriod, earlier: StandingPeriod[]): KeyDate | undefined {
  const before = earlier.at(-1)?.standing;
  const wasRunning = before !== undefined && RUNNING.includes(before);
  if (standing === before) return wasRunning ? { kind: 'amendment', name: t.review.amended, date } : undefined;

  switch (standing) {
    case 'in_force':
    case 'draft': {
      const isResumed = earlier.some((period) => period.standing === 'in_force');
      return isResumed ? { kind: 'standing', name: t.overview.inForceAgain, date } : { kind: 'first', name: t.policies.first, date };
    }
    case 'suspended':
      return { kind: 'standing', name: standingWord(standing), date };
    case 'ended':
      return wasRunning ? { kind: 'last', name: t.policies.last, date: dayAfter(date, -1) } : undefined;
    case 'superseded':
      return wasRunning ? { kind: 'standing', name: `${t.policies.replacedBy} ${superseded_by}`, date } : undefined;
    default:
      return wasRunning ? { kind: 'standing', name: standingWord(standing, row.stage), date } : undefined;
  }
}
