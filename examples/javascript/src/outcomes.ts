// Keeps a draft's outcomes current while its values await approval.
//
// The document has no pending values, so a rejection never shows in it. The client learns of one with a *check*: it repeats a
// submit, which writes nothing and names the values that the policy has lost. The answer is the same before and after an approval,
// so the client learns of that from its copy.

import { type Doc, getChangesMetaSince, type Heads } from '@automerge/automerge';
import type { Outcome } from './delivery.js';
import type { NetworkDocument } from './model.js';

export function isPending({ pending }: Outcome): boolean {
  return pending === true;
}

export function isRefused({ outcome }: Outcome): boolean {
  return outcome === 'not_applied';
}

/**
 * Whether the office that gave this answer would write nothing if it got the same changes again. It recognizes them only by their
 * entries. For example, it would take a submit that wrote nothing for a new one, and propose the draft's rejected values again.
 */
export function isRepeatable(answer: Outcome[]): boolean {
  const written = answer.filter(({ entry }) => entry);
  const hasNewEntry = written.some(({ outcome }) => outcome !== 'already_written');
  const accepted = answer.filter((outcome) => !isRefused(outcome));
  return hasNewEntry && accepted.every(({ policy }) => written.some((other) => other.policy === policy));
}

/** An answer does not repeat the values that are still pending from earlier submits, so those keep their outcomes. */
export function afterSubmit(earlier: readonly Outcome[], answer: Outcome[]): Outcome[] {
  const stillPending = earlier.filter((outcome) => isPending(outcome) && !answer.some((newer) => overlaps(newer, outcome)));
  const hasPending = (policy?: string): boolean => stillPending.some((outcome) => outcome.policy === policy);
  return [...stillPending, ...answer.filter(({ outcome, policy }) => outcome !== 'already_written' || !hasPending(policy))];
}

/** A check decides only about pending values. */
export function afterCheck(earlier: readonly Outcome[], answer: Outcome[]): Outcome[] {
  const updated = earlier.flatMap((outcome) => {
    const newer = isPending(outcome) ? answer.filter((other) => overlaps(other, outcome)) : [];
    return newer.length > 0 ? newer : [outcome];
  });
  return [...new Set(updated)];
}

export function asApproved({ policy, field, outcome, entry }: Outcome): Outcome {
  return { policy, field, outcome: outcome === 'conflict' ? 'conflict' : 'applied', entry };
}

/** The log entries that approvals have adopted after the given heads. */
export function approvedEntries(doc: Doc<NetworkDocument>, after: Heads): string[] {
  return getChangesMetaSince(doc, after).flatMap(({ message }) => {
    const { edits = [] }: { edits?: { entry: string }[] } = JSON.parse(message ?? '{}');
    return edits.map(({ entry }) => entry);
  });
}

/** Whether two outcomes are about the same value, or one's value contains the other's. */
function overlaps(a: Outcome, b: Outcome): boolean {
  if (a.policy !== b.policy || !a.field || !b.field) return false;
  return `${a.field}/`.startsWith(`${b.field}/`) || `${b.field}/`.startsWith(`${a.field}/`);
}
