// The common texts, and those that only the policy views use.

import { t as loaded } from '../lib/texts';
import type { FirstTexts } from '../texts/en';
import english from '../texts/en-policies';

/** A translation has every text, and so replaces the English ones. */
export const t: FirstTexts & typeof english = { ...english, ...loaded };
