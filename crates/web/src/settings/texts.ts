// The common texts, and those that only the settings use.

import { t as loaded } from '../lib/texts';
import english from '../texts/en-settings';
import type { FirstTexts } from '../texts/en';

/** A translation has every text, and so replaces the English ones. */
export const t: FirstTexts & typeof english = { ...english, ...loaded };
