// The ways in which this user can end a proposal or a policy.

import { directory } from '../lib/directory.svelte';
import { login } from '../lib/session.svelte';
import type { Policy } from '../lib/types';
import { isApprover } from './rights';

/** `request` ends only a proposal, and `policy` ends the policy. */
export type Withdrawal = 'request' | 'policy';

export function withdrawalsOf(policy: Policy): Withdrawal[] {
  const { may = [], proposed, approved, terms } = policy;
  const office = directory.offices.find((member) => member.self);
  if (!office) return [];
  const isOwn = (by: Policy['proposed'][0]['by'][0]) => by.office === office.office && (!isApprover() || (by.person ?? '') === (login.now?.name ?? ''));
  const mayRetract = may.includes('withdraw') && proposed.some(({ by }) => by.some(isOwn));
  const isRunning = terms && !['draft', 'cancelled', 'ended', 'superseded'].includes(terms.standing);
  const all: Withdrawal[] = mayRetract ? ['request'] : [];
  if (isApprover() && (approved.length > 0 || isRunning)) all.push('policy');
  return all;
}

/** The last segment of the request's path. */
export const verbOf = (kind: Withdrawal): string => (kind === 'policy' ? 'revoke' : 'retract');
