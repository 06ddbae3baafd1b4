// Policies in a calendar: a flag on days on which one begins or ends, or a sign-off is due.

import type { PolicySpan as SpanInForce, PolicySpanList } from '../lib/answers';
import { href } from '../lib/route.svelte';
import { t } from '../lib/texts';
import { dayAfter } from '../lib/time';
import type { Agenda } from '../lib/types';
import { datesOf } from '../policies/dates';
import { contentOf, isFirstProposal, isPolicy } from './effective';

export interface Flag {
  day: string;
  text: string;
  href: string;
  /** The state of a sign-off. */
  state?: string;
}

export interface PolicySpan {
  start: string;
  end: string;
  title: string;
  href: string;
}

/** The spans in force, and the agenda's proposals. If the node's list `isCut`, the agenda also supplies the other first and last days. */
export function policySpans(spans: SpanInForce[], events: Agenda['events'], isCut: boolean): PolicySpan[] {
  const listed = new Set(spans.map(({ policy }) => policy));
  const others = events.flatMap((view) => {
    const isProposed = isFirstProposal(view);
    const id = view.event['fasti:policy']?.id ?? view.uid;
    if (!isPolicy(view.event) || view.event.status === 'cancelled' || listed.has(id) || !(isProposed || isCut)) return [];
    const title = (contentOf(view).title ?? id) + (isProposed ? ` (${t.policies.stages.proposed})` : '');
    return { ...datesOf(view.event), title, href: href('policies', id) };
  });
  const label = `[${t.policies.labels.disputed}] `;
  return [...others, ...spans.map(({ policy, title, disputed, from, until }) => ({ start: from, end: until ?? '', title: disputed ? label + title : title, href: href('policies', policy) }))];
}

const withMoment = (text: string, moment: string | undefined): string => (moment ? `${text} (${moment})` : text);

export const flagsOf = (policies: PolicySpan[], midnightOf: (day: string) => string | undefined): Flag[] =>
  policies.flatMap(({ start, end, title, href }) => [
    ...(start === '' ? [] : [{ day: start, text: withMoment(t.calendar.begins(title), midnightOf(start)), href }]),
    ...(end === '' || end === start ? [] : [{ day: end, text: withMoment(t.calendar.ends(title), midnightOf(dayAfter(end))), href }]),
  ]);

export const signOffFlags = (signOffs: PolicySpanList['sign_offs'] = []): Flag[] =>
  signOffs.map(({ policy, title, request, due, state, signed }) => ({ day: due, state, text: `${signed ? t.evidence.signedOff : t.terms.due}: ${title}`, href: href('policies', policy, ...(signed ? [] : ['sign-off', request])) }));
