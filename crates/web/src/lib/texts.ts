// The page speaks the reader's language, as far as it is one that somebody wrote.

import en, { type FirstTexts } from '../texts/en';

const ALL: Record<string, () => Promise<{ default: FirstTexts }>> = {
  en: async () => ({ default: en }),
  de: () => import('../texts/de'),
  es: () => import('../texts/es'),
  fr: () => import('../texts/fr'),
};

const CHOSEN = 'fasti-language';
const chosen = localStorage.getItem(CHOSEN);
const spoken = navigator.languages.find((it) => (chosen ? it.startsWith(chosen) : it.slice(0, 2) in ALL)) ?? chosen ?? 'en';

/** Each as it calls itself. */
export const LANGUAGES = { en: 'English', de: 'Deutsch', es: 'Español', fr: 'Français' };

export function speak(language: string) {
  localStorage.setItem(CHOSEN, language);
  location.reload();
}

/** English if the translation cannot be loaded. */
export const t: FirstTexts = await ALL[spoken.slice(0, 2)]!().then((module) => module.default, () => en);
export const language = t === en ? 'en' : spoken.slice(0, 2);
document.documentElement.lang = language;

/** Dates are written as people do who speak that. */
export const readersLocale = spoken;
