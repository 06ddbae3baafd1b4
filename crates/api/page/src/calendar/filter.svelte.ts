// What the reader doesn't want to see, in this browser.

import type { Entry } from './entries';

const STORED = 'fasti-hidden';

class Filter {
  /** Ids of calendars and of offices. */
  #hidden = $state.raw(JSON.parse(localStorage.getItem(STORED) ?? '[]') as string[]);
  showsDeleted = $state(false);

  shows = (id: string) => !this.#hidden.includes(id);
  passes = (it: Entry) => (this.showsDeleted || !it.isCancelled) && this.shows(it.calendar) && this.shows(it.occurrence?.office ?? '');

  set(id: string, isShown: boolean) {
    if (this.shows(id) === isShown) return;
    this.#hidden = isShown ? this.#hidden.filter((it) => it !== id) : [...this.#hidden, id];
    localStorage.setItem(STORED, JSON.stringify(this.#hidden));
  }
}

export const filter = new Filter();
