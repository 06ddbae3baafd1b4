// Reads what a user needs to know beside the sides of a policy's conflict: the value before it, and the authors' reasons.
//
// Here, a value of `undefined` is unknown, and `null` means that the field was not set.

import type { Effect, Effects, EventHistory, Reason, Signature } from '../lib/answers';
import { get, isPassing, segment, withQuery } from '../lib/api';
import { isObject, isSame } from '../lib/patch';
import type { Conflict, Policy } from '../lib/types';
import { isForEditOrProposal } from '../policies/pending';
import { signer } from '../views/said';
import type { Card } from './choices';

export interface Background {
  /** Absent if it is unknown, as when the authors started from different values. Dates are `{first, last}`. */
  original?: { value: unknown; isAdopted: boolean } | undefined;
  /** By the entry of each side. */
  reasons: Record<string, string[]>;
}

const HISTORY_ENTRIES = 100;

export async function readBackground({ uid = '' }: Conflict, card: Card, signal: AbortSignal): Promise<Background> {
  const path = `/v1/policies/${segment(uid)}`;
  const policy = await get<Policy>(path, signal);
  const compare = async (entry?: string) => (await get<Effects>(withQuery(`${path}/compare`, { entry, values: 'true' }), signal)).effects ?? [];
  // An erased edit can no longer be compared.
  const effectsOf = ({ entry }: Signature) => compare(entry).catch((error: unknown) => (isPassing(error) ? Promise.reject(error) : []));
  const sides = card.choices.filter(({ by }) => by);

  // While a change is pending, the adopted value is the original. Otherwise it is the one that each author replaced.
  const hasPendingChange = policy.changed;
  const values = hasPendingChange
    ? [valueBefore(await compare(), card, card.choices.find(({ shown }) => shown))]
    : await Promise.all(sides.map(async (side) => valueBefore(await effectsOf(side.by!), card, side)));
  const [value] = values;
  const isKnown = value !== undefined && values.every((other) => isSame(other, value));

  // A policy lists only the reasons for the edits and proposals that await approval, and for its latest entry.
  const history = card.awaits_approval ? [] : (await get<EventHistory>(`/v1/events/${segment(uid)}/history?limit=${HISTORY_ENTRIES}`, signal)).edits;
  const given = [...(policy.reasons ?? []), ...history.flatMap(({ reason, ...by }) => (reason ? [{ by, reason }] : []))];
  const awaitingApproval = card.awaits_approval ? given.filter((reason) => isForEditOrProposal(reason, policy)) : [];

  return {
    original: isKnown ? { value, isAdopted: hasPendingChange } : undefined,
    reasons: Object.fromEntries(sides.map(({ by }) => [by!.entry, reasonsOf(by!, given, awaitingApproval)])),
  };
}

/** The card's field before these effects, which led to `side`. Undefined if they do not change it. */
function valueBefore(effects: Effect[], { field, amendment }: Card, side: Card['choices'][number] | undefined): unknown {
  const isOnDay = ({ from, until }: Effect) => !amendment || ((from ?? '') <= amendment && amendment <= (until ?? amendment));
  const terms = effects.filter((effect) => effect.kind === 'term' && isOnDay(effect));
  if (!side?.days) return field === undefined ? undefined : oldValue(terms, field);

  const [first, last] = [oldValue(terms, 'start_date'), oldValue(terms, 'end_date')];
  if (first === undefined && last === undefined) return undefined;
  // A day that the effects do not change was already the side's. A last day of null is none.
  return { first: first ?? side.days.first, last: last === undefined ? (side.days.last ?? null) : last };
}

/** An effect has a custom field's whole value, while a conflict can be about one member, such as `limits/meals`. */
function oldValue(effects: Effect[], path: string): unknown {
  const effect = effects.find(({ field }) => `${path}/`.startsWith(`${field}/`));
  if (!effect?.values) return undefined;

  const names = path.slice(effect.field.length).split('/').slice(1).map((name) => name.replaceAll('~1', '/').replaceAll('~0', '~'));
  return names.reduce((value, name) => (isObject(value) && Object.hasOwn(value, name) ? value[name] : null), effect.values[0]);
}

/** An author can also have given the reason with an earlier edit, or with the request for approval. */
function reasonsOf(author: Signature, given: Reason[], awaitingApproval: Reason[]): string[] {
  const own = given.filter(({ by }) => by.entry === author.entry);
  const reasons = own.length > 0 ? own : awaitingApproval.filter(({ by }) => signer(by) === signer(author));
  return [...new Set(reasons.map(({ reason }) => reason))];
}
