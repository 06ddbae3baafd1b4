// Names the common terms in the web UI's words. Today's page needs this, and does not load the names of all terms.

import { t } from '../lib/texts';
import { withReadableDays } from '../lib/time';

const NAMES = new Map([['start_date', t.policies.first], ['end_date', t.policies.last], ['title', t.policies.name], ['description', t.policies.text]]);

/** The node's English `label` names any other term, and one that `day` limits to some days. */
export function nameOfTerm(label: string, field = '', day?: string): string {
  const name = day ? undefined : NAMES.get(field);
  return name ?? withReadableDays(label);
}
