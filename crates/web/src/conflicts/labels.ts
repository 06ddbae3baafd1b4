// Names a term in the web UI's words.

import { withReadableDays } from '../lib/time';
import { termName } from '../policies/text';

/** Only the node's English `label` names a term that has no `field`, or that is limited to some days by `day`. */
export function nameOfTerm(label: string, field: string | undefined, day: string | undefined): string {
  return field && !day ? termName(field) : withReadableDays(label);
}
