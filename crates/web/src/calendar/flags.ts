// Policies in a calendar: a line that says what is in force, and a flag on days on which one begins or ends.

import { directory } from '../lib/directory.svelte';
import { href } from '../lib/route.svelte';
import { t } from '../lib/texts';
import { atDay } from '../lib/time';
import type { Agenda, ApprovalStatus, CalendarEvent, Policy } from '../lib/types';
import { datesOf } from '../policies/dates';
import { contentOf, isPolicy, labelOf } from './effective';

export interface Flag {
  day: string;
  text: string;
  href: string;
}

export interface PolicySpan {
  start: string;
  end: string;
  isApproved: boolean;
  title: string;
  href: string;
}

function spanOf(uid: string, event: CalendarEvent, approval?: ApprovalStatus): PolicySpan[] {
  if (event.status === 'cancelled') return [];
  const state = approval?.state ?? 'draft';
  // A superseded policy stays in effect until its successor starts.
  const isApproved = state === 'approved' || state === 'superseded';
  const name = event.title ?? uid;
  const title = isApproved ? labelOf({ event, approval }) + name : state === 'proposed' ? `${name} (${t.policies.states.proposed})` : name;
  return [{ ...datesOf(event), isApproved, title, href: href('policies', event['fasti:policy']?.id ?? uid) }];
}

/** One span for each run of days on which the node reports that the policy is in force here. */
function spansInForce(policy: Policy): PolicySpan[] {
  const { timeline = [], payload = {} } = policy.terms ?? {};
  const title = labelOf({ event: {}, approval: policy }) + String(payload.title ?? policy.policy);
  const spans: PolicySpan[] = [];
  for (const [index, { from, until, standing }] of timeline.entries()) {
    if (standing !== 'in_force') continue;
    if (timeline[index - 1]?.standing === 'in_force') spans.at(-1)!.end = until ?? '';
    else spans.push({ start: from, end: until ?? '', isApproved: true, title, href: href('policies', policy.policy) });
  }
  return spans;
}

/** The effective versions at this office. An agenda lists a policy without a last day only on its first day. */
export function policySpans(events: Agenda['events']): PolicySpan[] {
  const approved = new Set(directory.approved.map(({ uid }) => uid));
  const others = events.filter((view) => isPolicy(view.event) && !approved.has(view.uid));
  return [...others.flatMap((view) => spanOf(view.uid, contentOf(view), view.approval)), ...directory.approved.flatMap(spansInForce)];
}

export const flagsOf = (policies: PolicySpan[]): Flag[] =>
  policies.flatMap(({ start, end, title, href }) => [
    ...(start === '' ? [] : [{ day: start, text: t.calendar.begins(title), href }]),
    ...(end === '' || end === start ? [] : [{ day: end, text: t.calendar.ends(title), href }]),
  ]);

/** What begins after a day and within the range, and what is in force on it: the newest first. */
export function inForce(policies: PolicySpan[], day: string, to: string): { text: string; href: string; isAhead: boolean }[] {
  const all = policies.filter((it) => it.isApproved && it.start !== '' && (it.end === '' || it.end >= day));
  const now = all.filter((it) => it.start <= day).sort((a, b) => b.start.localeCompare(a.start)).map((it) => ({ text: it.title, href: it.href, isAhead: false }));
  const soon = all.filter((it) => it.start > day && it.start < to).sort((a, b) => a.start.localeCompare(b.start));
  return [...soon.map((it) => ({ text: t.calendar.beginsOn(it.title, atDay(it.start)), href: it.href, isAhead: true })), ...now];
}
