// The ways in which this user can end a proposal or a policy.

import type { Policy } from '../lib/types';

/** `request` ends only a proposal, and `policy` ends the policy. */
export type Withdrawal = 'request' | 'policy';

export function withdrawalsOf({ rights, approved, terms }: Policy): Withdrawal[] {
  const isRunning = terms && !['draft', 'cancelled', 'ended', 'superseded'].includes(terms.standing);
  const hasTermsToEnd = approved.length > 0 || isRunning;
  const all: Withdrawal[] = rights?.retract ? ['request'] : [];
  if (rights?.revoke && hasTermsToEnd) all.push('policy');
  return all;
}

/** The last segment of the request's path. */
export const verbOf = (kind: Withdrawal): string => (kind === 'policy' ? 'revoke' : 'retract');
