// The ways in which this user can end a proposal or a policy.

import { directory } from '../lib/directory.svelte';
import { login } from '../lib/session.svelte';
import type { Policy } from '../lib/types';
import { isApprover, isApprovingOffice } from './rights';

/** `request` ends only a proposal, `policy` ends the policy, and `decline` refuses a first proposal below feature level 2. */
export type Withdrawal = 'request' | 'policy' | 'decline';

export function withdrawalsOf(policy: Policy): Withdrawal[] {
  const { may = [], proposed, approved, terms } = policy;
  const office = directory.offices.find((member) => member.self);
  if (!office) return [];
  const isOwn = (by: Policy['proposed'][0]['by'][0]) => by.office === office.office && (!isApprover() || (by.person ?? '') === (login.now?.name ?? ''));
  // At feature level 1, an approving office cannot end its proposal without ending the approval.
  const mayRetract = may.includes('withdraw') && proposed.some(({ by }) => by.some(isOwn)) && (directory.hasLevel2 || !isApprovingOffice() || approved.length === 0);
  const isRunning = directory.hasLevel3 && terms && !['draft', 'cancelled', 'ended', 'superseded'].includes(terms.standing);
  const all: Withdrawal[] = mayRetract ? ['request'] : [];
  if (isApprover() && (approved.length > 0 || isRunning)) all.push('policy');
  return all.length === 0 && isApprover() && !directory.hasLevel2 && may.includes('withdraw') ? ['decline'] : all;
}

/** The last segment of the request's path. */
export const verbOf = (kind: Withdrawal): string => (kind === 'policy' ? 'revoke' : directory.hasLevel2 ? 'retract' : 'withdraw');
