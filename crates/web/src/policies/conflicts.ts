// A policy's concurrent edits that await a decision.

import type { ConflictPage } from '../lib/answers';
import { get, withQuery } from '../lib/api';
import type { Conflict } from '../lib/types';

/** Pending changes, disputes and outdated amendments have their own places on the policy's page. */
const isOfEdits = ({ kind, choices }: Conflict) => kind !== 'approval' && kind !== 'dispute' && !choices.some(({ keep }) => keep === 'as-written');

/** The API has no filter by event, so this reads every page. */
export async function conflictsOf(uid: string, signal?: AbortSignal): Promise<Conflict[]> {
  const found: Conflict[] = [];
  for (let after: string | undefined = ''; after !== undefined; ) {
    const page: ConflictPage = await get<ConflictPage>(withQuery('/v1/conflicts', { after }), signal);
    found.push(...page.conflicts.filter((conflict) => conflict.uid === uid && isOfEdits(conflict)));
    after = page.next;
  }
  return found;
}
