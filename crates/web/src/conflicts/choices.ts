// Words a conflict's field and choices in the reader's language and time zone. The node decides what each choice results in.

import { t } from '../lib/texts';
import { atWall, atZonedMoment, dayAfter, format, isKnownZone, momentIn, readersZone, wall, withReadableDays } from '../lib/time';
import type { Conflict } from '../lib/types';
import { listOf } from '../policies/schedule';
import { signer, timesOf } from '../views/said';
import { compare, describeTerms, labelOfTerm, originalExcerpts, type Excerpt, type Result } from './results';
import { hasRivalAmendment, isOfPolicy, isOfRemoval, isOutdated, outlastedErasure } from './summary';

export type Card = NonNullable<Conflict['card']>;
export type Offer = Card['choices'][number];
type Days = NonNullable<Offer['days']>;

export interface Choice {
  offer: Offer;
  /** Whose version it is. Empty if the choice has no author. */
  name: string;
  badge?: string | undefined;
  /** From when its author meant it to apply. */
  day?: string | undefined;
  note: string | undefined;
  result: Result;
  button: string;
  /** A consequence that the user must confirm. */
  question?: string;
}

const FREE_TIMES_MAX = 2;
const SUBJECTS: Record<string, string> = { title: t.event.title, description: t.event.notes, location: t.event.place, status: t.systems.state, time: t.needs.time, dates: t.needs.dates };

export function labelOf(conflict: Conflict, { label, subject = '', field, amendment }: Card): string {
  const name = isOfRemoval(conflict) ? '' : field ? labelOfTerm(field) : (SUBJECTS[subject] ?? withReadableDays(label));
  return [name, amendment && t.timeline.amendment(atWall(amendment, true))].filter(Boolean).join(' · ');
}

export function choicesOf(conflict: Conflict, card: Card): Choice[] {
  const offers = offersOf(conflict, card);
  const results = compare(textsOf(conflict, card), card.passages, fieldOf(conflict, card) === 'description');
  return offers.map((offer, index) => ({
    offer,
    name: nameOf(conflict, offer),
    badge: badgeOf(card, offer),
    day: dayOf(card, offer),
    note: noteOf(conflict, offer),
    result: results[index]!,
    button: actionOf(conflict, offer) ?? t.needs.keep,
  }));
}

/** The value before the conflict, reduced to the same passages as the choices. */
export function originalOf(conflict: Conflict, card: Card, value: unknown): Excerpt[] {
  const hasDays = card.choices.some(({ days }) => days);
  const field = fieldOf(conflict, card) ?? '';
  const text = hasDays ? describeDays(value as Days) : describeTerms(field, [value], card.amendment ?? '')[0]!;
  return originalExcerpts(text, textsOf(conflict, card), card.passages, field === 'description');
}

const fieldOf = (conflict: Conflict, { field }: Card): string | undefined => (isOfRemoval(conflict) ? 'description' : field);

/** Each choice's result. Undefined if its button says everything. */
function textsOf(conflict: Conflict, card: Card): (string | undefined)[] {
  const offers = offersOf(conflict, card);
  const field = fieldOf(conflict, card);
  const terms = field ? describeTerms(field, offers.map(({ value }) => value), card.amendment ?? '') : [];
  return offers.map((offer, index) => {
    if (offer.time || offer.days) return describeSchedule(offer, offers);
    if (offer.value !== undefined && terms[index]) return terms[index];
    // The button says as much as the node's English.
    return actionOf(conflict, offer) && conflict.kind !== 'time' && !isOutdated(conflict) ? undefined : conflict.kind === 'time' ? withReadableDays(offer.text) : offer.text;
  });
}

function badgeOf(card: Card, { adopted, shown }: Offer): string | undefined {
  if (adopted) return t.needs.current;
  // An approver chooses a side explicitly, so the one in the working copy has no head start.
  return shown && !card.may_approve ? t.needs.shown : undefined;
}

function dayOf({ choices }: Card, { from, by }: Offer): string | undefined {
  if (from) return t.timeline.from(atWall(from, true));
  const opposesAmendment = choices.some((other) => other.from && other.by?.entry !== by?.entry);
  return by && opposesAmendment ? t.needs.fromStart : undefined;
}

function nameOf({ kind, values }: Conflict, { by, continued_by = [] }: Offer): string {
  if (by) return listOf([by, ...continued_by].map(signer));
  // Such a choice combines all sides.
  return kind === 'field' || kind === 'time' ? listOf([...new Set(values.map(signer))]) : '';
}

function noteOf(conflict: Conflict, { keep, by, rejection, text, time }: Offer): string | undefined {
  if (rejection && by) return t.rejection.rejectedBy(signer(by), atZonedMoment(by.time));
  // Only the node lists the edits that would survive a cancellation or a removal.
  if (conflict.kind === 'cancelled' ? keep !== 'cancelled' && !time : isOfRemoval(conflict) && keep === 'keep') return text.charAt(0).toUpperCase() + text.slice(1);
  // The authors' own times, if any, decided which value is shown.
  const written = conflict.values.find(({ entry }) => entry === by?.entry);
  return written && conflict.values.some(({ changed }) => changed !== undefined) ? timesOf(written) : undefined;
}

function offersOf({ kind }: Conflict, { choices }: Card): Offer[] {
  // Settings removes an office, after it has listed the consequences.
  if (kind === 'fork') return choices.filter(({ keep }) => keep !== 'remove');
  if (kind !== 'booking') return choices;
  const free = choices.filter(({ may, keep }) => may && Date.parse(String(keep)) > Date.now());
  return [...free.slice(0, FREE_TIMES_MAX), ...choices.filter(({ keep }) => keep === 'cancel')];
}

/** Undefined if the choice keeps one author's version. */
function actionOf(conflict: Conflict, { keep, by }: Offer): string | undefined {
  const { needs } = t;
  switch (conflict.kind) {
    case 'field':
      if (isOfRemoval(conflict)) return keep === 'keep' ? needs.asWritten : t.authoring.remove;
      if (!isOutdated(conflict)) return undefined;
      if (hasRivalAmendment(conflict) && keep !== 'both') return undefined;
      if (keep === 'earlier') return outlastedErasure(conflict) ? needs.takePreceding : needs.takeEarlier;
      return keep === 'both' ? needs.bothChanges : needs.asWritten;
    case 'time':
      return by ? undefined : needs.bothChanges;
    case 'cancelled':
      return keep === 'cancelled' ? needs.staysCancelled : isOfPolicy(conflict) ? t.event.restore : needs.takesPlace;
    case 'occurrence':
      return keep === 'drop' ? needs.asSeries : keep === 'add' ? needs.besides : undefined;
    case 'booking':
      return keep === 'cancel' ? needs.giveUp : needs.moveHere;
    case 'moved':
      return keep === 'cancel' ? needs.giveUp : needs.follow(conflict.resource ?? '');
    default:
      return needs.both;
  }
}

function describeSchedule({ days, time }: Offer, offers: Offer[]): string {
  // Two zones can give the same moment, but differ for later occurrences.
  const zone = offers.some((other) => other.time && other.time.zone !== time?.zone) && time?.zone;
  const lines = [days && describeDays(days), time && describeTime(time), time?.note, zone && `${t.terms.zone}: ${zone}`];
  return lines.filter(Boolean).join('\n');
}

const describeDays = ({ first, last }: Days): string => t.policies.days(atWall(first, true), last ? atWall(last, true) : '');

function describeTime({ start, end, zone, all_day }: NonNullable<Offer['time']>): string {
  const day = { weekday: 'short', year: 'numeric', month: 'short', day: 'numeric' } as const;
  const minute = { ...day, hour: 'numeric', minute: '2-digit' } as const;
  if (all_day) return `${format(day).formatRange(wall(start), Math.max(wall(start), wall(dayAfter(end ?? start, -1))))}, ${t.today.wholeDay}`;
  if (zone && isKnownZone(zone)) return format({ ...minute, timeZone: readersZone, timeZoneName: 'short' }).formatRange(momentIn(zone, start), momentIn(zone, end ?? start));
  return `${format(minute).formatRange(wall(start), wall(end ?? start))} ${zone ?? ''}`.trim();
}
