// Policies in a calendar: a line that says what is in force, and a flag on days on which one begins or ends.

import { href } from '../lib/route.svelte';
import { t } from '../lib/texts';
import { atDay } from '../lib/time';
import type { Policy } from '../lib/types';
import { datesOf } from '../policies/text';

export interface Flag {
  day: string;
  text: string;
  href: string;
}

/** What was approved is in force as it was approved, whatever is proposed meanwhile. */
const told = (policies: Policy[]) =>
  policies.flatMap((it) => {
    const content = it.approved[0]?.content ?? it.content;
    if (it.state === 'withdrawn' || it.state === 'superseded' || content.status === 'cancelled') return [];
    const { start, end } = datesOf(content);
    const [name, isApproved] = [content.title ?? it.title, it.approved.length > 0];
    return { start, end, isApproved, title: isApproved ? name : `${name} (${t.policies.states[it.state]})`, href: href('policies', it.policy) };
  });

export const flagsOf = (policies: Policy[]): Flag[] =>
  told(policies).flatMap(({ start, end, title, href }) => [
    ...(start === '' ? [] : [{ day: start, text: t.calendar.begins(title), href }]),
    ...(end === '' || end === start ? [] : [{ day: end, text: t.calendar.ends(title), href }]),
  ]);

/** What begins after a day and within the range, and what is in force on it: the newest first. */
export function inForce(policies: Policy[], day: string, to: string): { text: string; href: string; isAhead: boolean }[] {
  const all = told(policies).filter((it) => it.isApproved && it.start !== '' && (it.end === '' || it.end >= day));
  const now = all.filter((it) => it.start <= day).sort((a, b) => b.start.localeCompare(a.start)).map((it) => ({ text: it.title, href: it.href, isAhead: false }));
  const soon = all.filter((it) => it.start > day && it.start < to).sort((a, b) => a.start.localeCompare(b.start));
  return [...soon.map((it) => ({ text: t.calendar.beginsOn(it.title, atDay(it.start)), href: it.href, isAhead: true })), ...now];
}
