// All texts, including those that only the settings use.

import { t as loaded } from '../lib/texts';
import english from '../texts/en-settings';
import type { Texts } from '../texts/en';

/** A translation has every text, and so replaces the English ones. */
export const t: Texts = { ...english, ...loaded };
