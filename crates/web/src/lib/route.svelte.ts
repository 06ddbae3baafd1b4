// Where we are: what stands behind the #, so that the server knows of one page only. Dates and views are in it, so that
// reloading, going back and sending the address to somebody work.

class Route {
  /** Such as `['calendar', 'week', '2026-12-21']`. */
  parts = $state.raw<string[]>(read());

  view = $derived(this.parts[0] ?? 'today');

  /** The address that `parts` stands for. After a navigation, it lags behind `location.hash` until `hashchange`. */
  #hash = location.hash;

  constructor() {
    addEventListener('hashchange', () => {
      this.#hash = location.hash;
      if (location.hash !== href(...this.parts)) this.parts = read();
    });
  }

  go(...parts: string[]) {
    location.hash = href(...parts).slice(1);
    this.#hash = location.hash;
    // The browser tells of it only after the next frame.
    this.parts = parts;
  }

  /** Remembers where we are while the browser is at an identity provider, which knows of no #. */
  leave() {
    sessionStorage.setItem('fasti-left', location.hash);
  }

  /** Goes back there, if we come from one. */
  resume() {
    const left = sessionStorage.getItem('fasti-left');
    sessionStorage.removeItem('fasti-left');
    if (left && location.hash.length <= 2) location.hash = left;
  }

  /** Replaces the current view's address without a history entry. Does nothing if the user has already left that view. */
  replace(...parts: string[]) {
    if (location.hash !== this.#hash) return;
    history.replaceState(null, '', href(...parts));
    this.#hash = location.hash;
    this.parts = parts;
  }
}

export const href = (...parts: string[]) => `#/${parts.map(encodeURIComponent).join('/')}`;

/** Opens an event; of a series the next one, which the calendar finds. */
export const eventHref = (uid: string, event: { start?: string; recurrenceRules?: unknown[] }) =>
  href('calendar', 'day', (!event.recurrenceRules?.length && event.start?.slice(0, 10)) || 'today', uid);

function read(): string[] {
  const parts = location.hash.replace(/^#\/?/, '').split('/');
  return parts.filter((part) => part !== '').map((part) => {
    try {
      return decodeURIComponent(part);
    } catch {
      return part;
    }
  });
}

export const route = new Route();
