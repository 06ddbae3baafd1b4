// Arranges a policy's pending changes and its history for a review.

import { labelOf } from '../conflicts/choices';
import type { HistoryEntry, PendingChange, Reason, Signature } from '../lib/answers';
import { directory } from '../lib/directory.svelte';
import { t } from '../lib/texts';
import { isDay } from '../lib/time';
import type { Conflict, Policy } from '../lib/types';
import { uniqueBy } from '../lib/unique';
import { signer } from '../views/said';
import { requestName } from './differences';
import { listOf } from './schedule';
import { isStayChange } from './stays';
import { termName } from './text';

/** Pending changes that are decided together. */
export interface Proposal {
  /** The node's names for them. */
  names: string[];
  /** The earlier pending changes that they repeat. */
  after: string[];
  /** The earliest amendment among them. Empty for the original terms. */
  day: string;
  /** The amendment, or the changed fields of the original terms. */
  title: string;
  by: Signature[];
}

/** The version that a reviewer began to read, and its last entry. Deciding on another one needs a second look. */
export interface Seen {
  version: string;
  /** When they began (`performance.now()`). An older history lacks the entry. */
  at: number;
  entry: string | undefined;
}

export const { isOwn } = directory;

/** A request for the approved version needs no decision. */
const proposersOf = ({ state, changed, proposed }: Policy) => (state === 'approved' && !changed ? [] : proposed.flatMap(({ by }) => by));

/** Whether both the user and their office have the role. Only the answer about a single policy says so. */
export const isApprover = ({ rights }: Policy): boolean => rights !== undefined && !rights.missing_role;

/** The authors of the pending changes. A user who has withdrawn their own beside a colleague's is none. */
export function changeAuthorsOf({ changed_by = [], pending_changes = [] }: Policy): Signature[] {
  const writers = pending_changes.flatMap(({ by }) => by.map(signer));
  return writers.length > 0 ? changed_by.filter((by) => writers.includes(signer(by))) : changed_by;
}

/** The known authors and proposers of the open request. */
export const authorsOf = (policy: Policy): Signature[] => [...changeAuthorsOf(policy), ...proposersOf(policy)];

export const awaitsDecision = (policy: Policy): boolean => policy.changed || policy.disputed || proposersOf(policy).length > 0;

export const mayApprove = ({ may }: Policy): boolean => may?.includes('approve') ?? false;
export const mayPropose = ({ may }: Policy): boolean => may?.includes('propose') ?? false;

/** What awaits a decision, and from whom. `authors` leaves out those whose values a conflict hides. */
export function describeRequest(policy: Policy, authors = changeAuthorsOf(policy)): string {
  const names = (all: Signature[]) => listOf([...new Set(all.map(signer))]) || t.needs.somebody;
  if (policy.disputed) return t.needs.disputed(policy.title);
  if (policy.changed) return t.review.changeBy(names(authors));
  if (awaitsDecision(policy)) return t.review.requestBy(names(proposersOf(policy)));
  return policy.superseded_by === null ? t.review.unrequested : t.review.replaced(policy.superseded_by);
}

const dayOf = ({ name }: PendingChange) => (isDay(name.slice(0, 10)) ? name.slice(0, 10) : '');
const editsOf = ({ by }: PendingChange) => by.map(({ entry }) => entry).join();
const signersOf = ({ by }: PendingChange) => by.map(signer).sort().join();

function belongTogether(a: PendingChange, b: PendingChange): boolean {
  // One save stays whole, because it also changes later amendments.
  if (editsOf(a) === editsOf(b)) return true;
  if (signersOf(a) !== signersOf(b)) return false;
  // Without its end, a stay would look open-ended, and the end alone changes nothing.
  if (isStayChange(a.name) && isStayChange(b.name)) return true;
  return dayOf(a) !== '' && dayOf(a) === dayOf(b);
}

export function proposalsOf(changes: PendingChange[] = []): Proposal[] {
  let groups: PendingChange[][] = [];
  for (const change of changes) {
    const related = groups.filter((group) => group.some((other) => belongTogether(change, other)));
    groups = [...groups.filter((group) => !related.includes(group)), [...related.flat(), change]];
  }
  const proposals = groups.map((group) => {
    const edits = group.flatMap(({ by }) => by).sort((a, b) => b.time - a.time).map((by) => ({ by, author: signer(by) }));
    const day = group.map(dayOf).sort()[0]!;
    // Only the node has names for the parts that are no single term.
    const fields = group.filter((change) => dayOf(change) === '').map(({ name, label }) => (/^fasti:(status|dates|event)/.test(name) ? label : termName(name)));
    return { names: group.map(({ name }) => name), after: group.flatMap(({ after }) => after ?? []), day, title: day ? requestName(day) : fields.join(', '), by: uniqueBy(edits, 'author').map(({ by }) => by).reverse() };
  });
  return proposals.sort((a, b) => a.day.localeCompare(b.day));
}

/** Names the conflicts that block the approval of a proposal, or else of the whole policy. Empty if there are none. */
export function describeBlocks(conflicts: Conflict[], proposal?: Proposal): string {
  const isProposed = (key = '') => proposal?.names.some((name) => name.split('/')[0] === key.split('/')[0]) ?? true;
  // Approving the request would adopt one side and leave the conflict open, so an approver uses the card instead.
  const comesFirst = ({ card }: Conflict) => card?.blocks_approval || card?.may_approve;
  const blocking = conflicts.filter((conflict) => comesFirst(conflict) && isProposed(changeOf(conflict)));
  return blocking.length > 0 ? t.review.resolveFirst(listOf(blocking.map((conflict) => labelOf(conflict, conflict.card!)))) : '';
}

/** The node's name for the pending change that a conflict is in. */
function changeOf({ kind, card }: Conflict): string | undefined {
  if (kind === 'time') return 'fasti:dates';
  if (kind === 'cancelled') return 'fasti:status';
  return card?.amendment ?? card?.field;
}

/** What must be decided before a proposal can be approved by itself. Empty if nothing. */
export function obstacleOf(proposal: Proposal, all: Proposal[], conflicts: Conflict[]): string {
  const earlier = all.filter((other) => other !== proposal && other.names.some((name) => proposal.after.includes(name)));
  return earlier.length > 0 ? t.review.decideFirst(listOf(earlier.map(({ title }) => title))) : describeBlocks(conflicts, proposal);
}

/** Whether an approver may approve a proposal by itself, once nothing must be decided before it. */
export const mayApprovePart = ({ rights }: Policy, { names }: Proposal): boolean => names.every((name) => rights?.approvable_changes.includes(name));

/** Whether a reason is for an edit or a proposal, and not for a decision. A publisher's edit shares the time of its approval. */
export const isForEditOrProposal = ({ decision, by: { time } }: Reason, { approved }: Policy): boolean =>
  decision ? decision === 'proposed' : !approved.some(({ by }) => by.some((approval) => approval.time === time));

/** The rejection that the open proposal answers, preferably the user's own, and the entry with the version that it refused. An approval is a later review. */
export function lastReview(history: HistoryEntry[]): { rejection: HistoryEntry; entry: string } | undefined {
  const isOpen = (rejection: HistoryEntry) => {
    const later = history.slice(history.indexOf(rejection) + 1);
    return later.some(({ decision }) => decision === undefined) && later.every(({ decision }) => decision !== 'approved');
  };
  const rejections = history.filter((entry) => entry.decision === 'rejected' && isOpen(entry));
  const rejection = rejections.filter(isOwn).at(-1) ?? rejections.at(-1);
  if (!rejection) return undefined;
  // Rejecting a change first reverts it, with an edit of the same moment.
  const refused = history.slice(0, history.indexOf(rejection)).filter((entry) => !isRevert(entry, rejection)).at(-1);
  // Another office's request is no revision of the refused one.
  const isRevised = history.slice(history.indexOf(rejection) + 1).some(({ decision, office }) => decision === undefined && office === refused?.office);
  return refused && isRevised ? { rejection, entry: refused.entry } : undefined;
}

/** The entries before and after the correction that came with a rejection. One save writes the edits, their proposal and the rejection. */
export function correctionIn(history: HistoryEntry[], rejection: Signature): { from: string; to: string } | undefined {
  const isOfSave = (entry: HistoryEntry) => entry.time === rejection.time && signer(entry) === signer(rejection);
  const before = history[history.findIndex(isOfSave) - 1];
  const proposal = history.filter((entry) => isOfSave(entry) && entry.decision === 'proposed').at(-1);
  return before && proposal && { from: before.entry, to: proposal.entry };
}

/** Whether an entry is the edit that a rejection wrote. */
export const isRevert = (entry: HistoryEntry, next: HistoryEntry | undefined): boolean =>
  next?.decision === 'rejected' && entry.decision === undefined && signer(entry) === signer(next) && entry.time === next.time;
