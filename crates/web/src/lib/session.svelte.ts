// Who is logged in.

import { ask, get, inTurn, whenLoggedOut } from './api';
import { forgetAll } from './kept';
import type { Session } from './types';

const STORED = 'fasti-session';

/** Who was in last: what is kept shows at once, while the node is asked whether they still are. */
function last(store = localStorage): Session | null {
  const text = store.getItem(STORED);
  return text === null ? null : (JSON.parse(text) as Session);
}

class Login {
  /** Null until it is known. */
  now = $state<Session | null>(last());

  /** Whether the node has said so since the page was loaded: only then is anything sent in their name by itself. */
  isConfirmed = $state(false);

  /** Whether the last person who was signed in here has their own calendar. It outlasts their session, so the view stays put. */
  hasCalendar = $state(Boolean(last()?.name));

  isLeaving = false;

  constructor() {
    // Who logs out in one tab does in all.
    addEventListener('storage', ({ key, newValue }) => {
      if (key === STORED && newValue === null && this.#here) this.#beginAnew();
    });
  }

  #know(now: Session) {
    const before = last();
    if (this.isLeaving) return;
    if (now.role && before && before.name !== now.name) return void this.#leaveNothing();
    if (now.role && this.#here && this.#here.name !== now.name) return this.#beginAnew();
    if (now.role && before && before.role !== now.role) void forgetAll();
    this.now = now;
    this.isConfirmed = now.role !== null;
    if (now.role) this.hasCalendar = Boolean(now.name);
    if (now.role) for (const it of [localStorage, sessionStorage]) it.setItem(STORED, JSON.stringify(now));
  }

  /** Who typed what this tab keeps. */
  get #here() {
    return last(sessionStorage);
  }

  /** What somebody was shown and has typed here is not for whoever comes after them. */
  async #leaveNothing() {
    this.isConfirmed = false;
    await forgetAll();
    localStorage.removeItem(STORED);
    this.#beginAnew();
  }

  #beginAnew() {
    this.isConfirmed = false;
    this.isLeaving = true;
    sessionStorage.clear();
    location.reload();
  }

  isKnown = $derived(this.now?.role != null);
  /** False for the node's token, which has no calendar of its own. */
  isUser = $derived(this.isKnown && Boolean(this.now?.name));
  isOperator = $derived(this.now?.role === 'operator');
  /** Whether the user can book rooms and manage their own events. Readers cannot, nor can an office that is an auditor. */
  mayBook = $derived(this.isKnown && this.now?.role !== 'reader' && this.now?.writes === true);
  /** Whether the user can also change policies, calendars, rooms and other users' events. */
  mayEdit = $derived(this.mayBook && this.now?.role !== 'staff');

  /** What was asked before the last log-in or log-out is answered too late. */
  #asked = 0;

  async look() {
    const asked = ++this.#asked;
    const now = await get<Session>('/v1/session');
    if (asked === this.#asked) this.#know(now);
  }

  async begin(shown: { name: string; password: string } | { token: string } | { code: string }) {
    ++this.#asked;
    const { body } = await ask<Session>('POST', '/v1/session', shown);
    ++this.#asked;
    this.#know(body);
  }

  async end() {
    await inTurn(() => ask('DELETE', '/v1/session'));
    await this.#leaveNothing();
  }

  /** The node says how one gets in again. */
  forget() {
    if (this.now) this.#know({ ...this.now, role: null });
    this.look().catch(() => {});
  }
}

export const login = new Login();
whenLoggedOut(() => login.forget());
