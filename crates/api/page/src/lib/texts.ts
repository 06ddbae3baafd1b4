// The page speaks the reader's language, as far as it is one that somebody wrote.

import de from '../texts/de';
import en, { type Texts } from '../texts/en';
import es from '../texts/es';
import fr from '../texts/fr';

const ALL: Record<string, Texts> = { en, de, es, fr };

const CHOSEN = 'fasti-language';
const chosen = localStorage.getItem(CHOSEN);
const spoken = navigator.languages.find((it) => (chosen ? it.startsWith(chosen) : it.slice(0, 2) in ALL)) ?? chosen ?? 'en';

/** Each as it calls itself. */
export const LANGUAGES = { en: 'English', de: 'Deutsch', es: 'Español', fr: 'Français' };

export function speak(language: string) {
  localStorage.setItem(CHOSEN, language);
  location.reload();
}

export const t: Texts = ALL[spoken.slice(0, 2)]!;
document.documentElement.lang = spoken.slice(0, 2);

/** Dates are written as people do who speak that. */
export const readersLocale = spoken;
