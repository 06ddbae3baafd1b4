// The words for a policy's stage, its standing and the decisions about it. In English, they are the command line's.

import type { HistoryEntry, PolicyStage, Standing } from '../lib/answers';
import { t } from '../lib/texts';

export interface Status {
  stage?: PolicyStage | undefined;
  change_pending?: boolean | undefined;
  disputed: boolean;
}

export const isAdoptedStage = (stage: PolicyStage | undefined): boolean => stage === 'published' || stage === 'approved';

/** Names the standing `cancelled` for its cause, because "Canceled" is the publisher's act. */
export function standingWord(standing: Standing, stage?: PolicyStage): string {
  const isRefused = stage === 'revoked' || stage === 'rejected';
  return standing === 'cancelled' && isRefused ? t.policies.stages[stage] : t.timeline.standings[standing];
}

/** The standing, the stage and the open decisions, without repeats. */
export function statusWords({ stage, change_pending, disputed }: Status, standing: Standing | undefined): string[] {
  const words = new Set<string>();
  if (standing) words.add(standingWord(standing, stage));
  if (stage) words.add(t.policies.stages[stage]);
  if (change_pending) words.add(t.policies.changed);
  if (disputed) words.add(t.policies.disputed);
  return [...words];
}

/** Such as "revoked it". Undefined for an edit. */
export function decisionWords({ decision, withdrawal }: Pick<HistoryEntry, 'decision' | 'withdrawal'>): string | undefined {
  if (withdrawal === 'retracted') return t.policies.decisions.retracted;
  return decision ? t.policies.decisions[decision] : undefined;
}
