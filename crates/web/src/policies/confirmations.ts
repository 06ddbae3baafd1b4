// Words for what an office's integrations took in one period of a policy.

import type { Compliance, PeriodConfirmation } from '../lib/answers';
import { atMoment, atWall } from '../lib/time';
import { t } from './texts';

/** Whether there is more to confirm than the original terms, which a version's own evidence covers. */
export const hasLaterPeriod = (periods: PeriodConfirmation[]): boolean => periods.some(({ from, subject }) => from !== null || subject !== 'terms');

/** Such as "Amendment from Jul 1, 2027". */
export function periodName(compliance: Compliance, period: PeriodConfirmation): string {
  const subject = t.confirmations.subjects[subjectOf(compliance, period)];
  return period.from ? t.confirmations.from(subject, atWall(period.from, true)) : subject;
}

export function describeConfirmation({ state, evidence }: PeriodConfirmation): string {
  if (state === 'confirmed' && evidence) return atMoment(evidence.time);
  return state === 'not_recorded' ? t.confirmations.notRecorded : t.confirmations.none;
}

function subjectOf(compliance: Compliance, { subject, from, until }: PeriodConfirmation): keyof typeof t.confirmations.subjects {
  if (subject === 'cancellation' && compliance.revoked && until === null) return 'revocation';
  if (subject !== 'terms') return subject;
  if (from === null) return 'original';
  const isAmendment = compliance.timeline.some(({ amendments }) => amendments.includes(from));
  return isAmendment ? 'amendment' : 'terms';
}
