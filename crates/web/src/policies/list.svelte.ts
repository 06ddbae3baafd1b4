// The list of policies: each one's next date, and the order that the user chose.

import type { Standing } from '../lib/answers';
import { readersLocale } from '../lib/texts';
import { t } from './texts';
import { courseOf, keyDatesOf, type KeyDate } from './course';
import { dueTime, withMoment } from './midnight';
import type { Row } from './overview.svelte';
import { standingOf } from './progress';
import { statusWords } from './status';

export const COLUMNS = { number: t.policies.number, title: t.policies.name, status: t.systems.state, start: t.policies.first, next: t.overview.nextDate };
export type Column = keyof typeof COLUMNS;

export interface Listed {
  row: Row;
  standing: Standing;
  next: KeyDate | undefined;
}

/** It outlasts a visit to a policy. */
export const order = $state<{ column: Column; isDescending: boolean }>({ column: 'next', isDescending: false });

/** Choosing the same column again reverses the order. */
export function sortBy(column: Column): void {
  order.isDescending = order.column === column && !order.isDescending;
  order.column = column;
}

/** The rows as seen on a day, in the chosen order. With an office's key, only that office's standing and sign-offs count. */
export function listRows(rows: Row[], day: string, office: string): Listed[] {
  const listed = rows.map((row) => ({ row, standing: standingOf(row, office), next: nextDate(row, day, office) }));
  return listed.sort((a, b) => compareKeys(keyOf(a), keyOf(b)) || collator.compare(a.row.title, b.row.title));
}

function nextDate(row: Row, day: string, office: string): KeyDate | undefined {
  const course = courseOf(row, office);
  if (!course) return undefined;

  // A request that was answered needs no more attention.
  const offices = office ? [row.progress[office]] : Object.values(row.progress);
  const unanswered = new Set(offices.flatMap((own) => own?.dueOn ?? []));
  const next = keyDatesOf(row, { ...course, sign_off_days: [...unanswered] }).find(({ date }) => date >= day);
  return next && { ...next, name: upcomingName(next) };
}

function upcomingName({ kind, name, date }: KeyDate): string {
  if (kind === 'first') return t.overview.takesEffect;
  if (kind === 'amendment') return t.overview.amendment;
  return kind === 'due' ? withMoment(name, dueTime(date)) : name;
}

/** HR-2 comes before HR-10. */
const collator = new Intl.Collator(readersLocale, { numeric: true });

function keyOf({ row, standing, next }: Listed): string {
  switch (order.column) {
    case 'number': return row.policy;
    case 'title': return row.title;
    case 'status': return statusWords(row, standing).join(' ');
    case 'start': return row.start ?? '';
    case 'next': return next?.date ?? '';
  }
}

/** Rows without a value come last in both directions. */
function compareKeys(a: string, b: string): number {
  if (a === '' || b === '') return b.length - a.length;
  return order.isDescending ? collator.compare(b, a) : collator.compare(a, b);
}
