// Who is logged in.

import { ask, get, inTurn, whenLoggedOut } from './api';
import { allowKeeping, forgetAll, withholdUntil } from './kept';
import type { Session } from './types';

const STORED = 'fasti-session';

/** The last user here. Their role is null once their session has ended. */
function last(store = localStorage): Session | null {
  const text = store.getItem(STORED);
  return text === null ? null : (JSON.parse(text) as Session);
}

class Login {
  /** Null until it is known. */
  now = $state<Session | null>(last()?.role ? last() : null);

  /** Whether the node has said so since the page was loaded: only then is anything sent in their name by itself. */
  isConfirmed = $state(false);

  /** Whether the last person who was signed in here has their own calendar. It outlasts their session, so the view stays put. */
  hasCalendar = $state(Boolean(last()?.name));

  isLeaving = false;

  /** Whether a session has ended while the page showed it. */
  hasExpired = $state(false);

  constructor() {
    // Who logs out in one tab does in all.
    addEventListener('storage', ({ key, newValue }) => {
      if (key !== STORED) return;
      if (newValue === null && this.#here) this.#beginAnew();
      else if (this.isKnown && !last()?.role) this.forget();
    });
  }

  #know(now: Session) {
    const before = last();
    if (this.isLeaving) return;
    if (now.role && before && before.name !== now.name) return void this.#leaveNothing();
    if (now.role && this.#here && this.#here.name !== now.name) return this.#beginAnew();
    if (now.role && before && before.role !== now.role) void forgetAll();
    if (!now.role) this.#endAccess(before);
    allowKeeping(now.role !== null);
    this.hasExpired = !now.role && (this.hasExpired || this.isKnown);
    this.now = now;
    this.isConfirmed = now.role !== null;
    if (now.role) this.hasCalendar = Boolean(now.name);
    if (now.role) for (const it of [localStorage, sessionStorage]) it.setItem(STORED, JSON.stringify(now));
  }

  /** Erases the node's answers, for every tab. Unsent input stays in its own tab, and shows only if the same user signs in again. */
  #endAccess(before: Session | null) {
    void forgetAll();
    if (before) localStorage.setItem(STORED, JSON.stringify({ ...before, role: null }));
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
  #may = $derived((this.isKnown && this.now?.may) || []);
  isOperator = $derived(this.#may.includes('operate'));
  /** Whether the user can book rooms and manage their own events. */
  mayBook = $derived(this.#may.includes('book'));
  /** Whether the user can also change policies, calendars, rooms and other users' events. */
  mayEdit = $derived(this.#may.includes('edit'));

  /** What was asked before the last log-in or log-out is answered too late. */
  #asked = 0;

  async look() {
    const asked = ++this.#asked;
    const now = await get<Session>('/v1/session');
    if (asked === this.#asked) this.#know(now);
  }

  /** The page's first check of the session. */
  start() {
    const check = this.look();
    withholdUntil(check);
    return check;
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

  /** After a refusal. The node is asked first, because a new password replaces the cookie under a running request. */
  forget() {
    this.isConfirmed = false;
    this.look().catch(() => this.now && this.#know({ ...this.now, role: null }));
  }
}

export const login = new Login();
whenLoggedOut(() => login.forget());
