// Confirms and sends decisions on a policy. Each function returns whether its decision was made.

import { conflictsOf } from '../conflicts/list.svelte';
import { isOfVersions, isOutdated, summaryOf } from '../conflicts/summary';
import { wholePolicy } from '../conflicts/unseen';
import UnseenTerms from '../conflicts/UnseenTerms.svelte';
import type { TakeOver } from '../lib/answers';
import { ask, confirmed, inTurn, withQuery, type Warned } from '../lib/api';
import { confirm, type Worded } from '../lib/confirm.svelte';
import { notices } from '../lib/notices.svelte';
import { difference } from '../lib/patch';
import { warningsOf, writePolicy } from '../lib/surprises';
import type { Conflict, Policy } from '../lib/types';
import { signer } from '../views/said';
import { contentOn } from './amendments';
import { differencesOfTerms } from './differences';
import { changeAuthorsOf, type Proposal } from './pending';
import { attempt, ifMatch, isStale, pathOf, savePolicy } from './requests';
import { listOf } from './schedule';
import { textOf } from './text';
import { t } from './texts';

/** With its ETag, the proposal takes over other users' rejected edits. So it shows those first. */
export async function propose(policy: Policy): Promise<boolean> {
  if (policy.take_over && !(await confirmTakeOver(policy, policy.take_over))) return false;
  return attempt(() => writePolicy('POST', `${pathOf(policy)}/propose`, {}, ifMatch(policy)), t.policies.proposed(policy.title));
}

function confirmTakeOver({ title, content }: Policy, { authors, whole, changes }: TakeOver) {
  const terms = { View: UnseenTerms, ...(whole ? wholePolicy(changes, textOf(contentOn(content, ''))) : { changes: differencesOfTerms(changes) }) };
  return confirm({ title, text: t.sendBack.takesOver(listOf(authors.map(signer))), terms, action: t.sendBack.takeOver });
}

/** Without `only`, it approves the whole working copy. The review has shown the change, so it asks only about open conflicts. */
export async function approve(policy: Policy, only: Proposal | undefined, reason: string | undefined): Promise<boolean> {
  const conflicts = await conflictsOf(policy.uid).catch(notices.fail);
  if (!Array.isArray(conflicts)) return false;

  const clashes = conflicts.filter((conflict) => !isOutdated(conflict) && !isOfVersions(conflict));
  const warnings = [...new Set(clashes.map(describeClash))].map((text) => ({ text }));
  if (warnings.length > 0) {
    const text = only && `${only.title}. ${t.review.othersStay}`;
    if (!(await confirm({ title: policy.title, text, warnings, action: t.policies.sign }))) return false;
  }
  const act = () => writePolicy('POST', `${pathOf(policy)}/approve`, { only: only?.names, reason }, ifMatch(policy));
  return attempt(act, t.policies.signed(policy.title));
}

function describeClash(conflict: Conflict): string {
  const [current, ...others] = conflict.values.map(signer);
  if (conflict.kind !== 'field' || !current) return summaryOf(conflict);
  return `${summaryOf(conflict)} ${t.needs.notIncluded(current, others.join(', '))}`;
}

/** Calls `left` with the version that remains. */
export function reject(policy: Policy, only: Proposal | undefined, reason: string, left: (version: string) => void): Promise<boolean> {
  const act = async () => left((await writePolicy<Policy>('POST', `${pathOf(policy)}/reject`, { reason, only: only?.names }, ifMatch(policy))).body.version);
  return attempt(act, t.rejection.rejected(policy.title));
}

/** `request` ends only a proposal, and `policy` ends the policy. */
export async function withdraw(policy: Policy, kind: 'request' | 'policy'): Promise<boolean> {
  const { title } = policy;
  const { button, done } = t.withdrawal[kind];
  const path = `${pathOf(policy)}/${kind === 'policy' ? 'revoke' : 'retract'}`;
  const text = kind === 'policy' ? t.policies.sure(title) : t.authoring.retracts;
  const warnings = await dryRun(policy, path);
  if (!warnings) return false;
  const answer = await confirm({ title, text, warnings, action: button, isDanger: true, hasReason: true });
  if (!answer) return false;
  return attempt(() => ask('POST', withQuery(path, answer), {}, ifMatch(policy)), done(title));
}

/** An author withdraws their own changes. Any other editor discards all of them. Calls `remains` with the version that is left. */
export async function discardChanges(policy: Policy, whose: 'own' | 'all', remains: (version: string) => void): Promise<boolean> {
  const all = whose === 'all';
  const text = all ? t.authoring.dropsOthers(listOf([...new Set(changeAuthorsOf(policy).map(signer))])) : t.authoring.drops;
  const answer = await confirm({ title: policy.title, text, action: all ? t.policies.drop : t.withdrawal.request.button, isDanger: true, hasReason: true });
  if (!answer) return false;

  try {
    const { body: left } = await inTurn(() => writePolicy<Policy>('POST', `${pathOf(policy)}/discard`, { all, reason: answer.reason }, ifMatch(policy)));
    remains(left.version);
    notices.tell(left.changed ? t.sendBack.withdrawn : t.policies.dropped, () => proposeAgain(left, policy));
    return true;
  } catch (error) {
    notices.fail(isStale(error) ? t.policies.stale : error);
    return false;
  }
}

/** Undoes a discard. False if the policy has changed since. */
async function proposeAgain(left: Policy, before: Policy): Promise<boolean> {
  try {
    await savePolicy(left, { patch: difference(left.content, before.content), then: 'propose' });
    return true;
  } catch (error) {
    if (isStale(error)) return false;
    throw error;
  }
}

/** The node's warnings. If the dry run fails, so would the decision: it then shows the error, and returns null. */
async function dryRun(policy: Policy, path: string): Promise<Worded[] | null> {
  try {
    // The decision itself asks for a confirmation, so its dry run must not be refused.
    return warningsOf((await ask<Warned>('POST', confirmed(`${path}?dry_run=true`), {}, ifMatch(policy))).body);
  } catch (error) {
    notices.fail(isStale(error) ? t.policies.stale : error);
    return null;
  }
}
