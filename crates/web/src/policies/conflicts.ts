// A policy's concurrent edits that await a decision.

import type { ConflictPage } from '../lib/answers';
import { get, withQuery } from '../lib/api';
import type { Read } from '../lib/read.svelte';
import type { Conflict, PolicyReport } from '../lib/types';

/** Pending changes, disputes and outdated amendments have their own places on the policy's page. */
const isOfEdits = ({ kind, choices }: Conflict) => kind !== 'approval' && kind !== 'dispute' && !choices.some(({ keep }) => keep === 'as-written');

/** Whether an amendment's conflict outlasted an erasure. Its choice `earlier` then takes the preceding period's whole value. */
export const outlastedErasure = ({ choices, values }: Conflict): boolean => choices.some(({ keep }) => keep === 'earlier') && values[1]?.what === 'before the amendment';

/** The list of conflicts can be long, so it is read only if a current report does not rule them out. */
export const mayConflict = (report: Read<PolicyReport | undefined>): boolean => report.askedAt === 0 || report.value?.compliance?.conflicts.length !== 0;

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
