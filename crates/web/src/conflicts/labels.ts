// Puts the node's English label for a term into the web UI's words.

import { t } from '../lib/texts';
import { withReadableDays } from '../lib/time';

const NAMES = new Map([['First day', t.policies.first], ['Last day', t.policies.last], ['Title', t.policies.name], ['Text', t.policies.text]]);

export const readableLabel = (label: string): string => NAMES.get(label) ?? withReadableDays(label);
