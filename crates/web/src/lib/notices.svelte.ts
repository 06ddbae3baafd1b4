// Short words on what has just happened: shown, and read out. What was done can be taken back from them for ten seconds, and by
// Ctrl+Z for as long as the page is open.

import { explain, inTurn } from './api';
import { hidesUndo } from './settings';
import { t } from './texts';

/** False if somebody else changed it since. */
export type Undo = () => Promise<boolean>;

export interface Notice {
  text: string;
  isError?: boolean;
  undo?: Undo | undefined;
  /** Ctrl+Z stops at it, instead of undoing an earlier action. */
  isFinal?: boolean;
  /** Stays until it is dismissed, because the user may be away. */
  isReminder?: boolean;
  /** Where more is said. */
  href?: string;
}

const SHOWN_MS = 10_000;
const SHOWN_MAX = 3;
const DONE_MAX = 50;

class Notices {
  all = $state.raw<Notice[]>([]);
  #done: Notice[] = [];

  tell(text: string, undo?: Undo) {
    this.show({ text, undo });
  }

  /** Stays until it is dismissed, or its reader has gone on: what went wrong must not pass unseen. */
  fail = (error: unknown) => this.show({ text: explain(error), isError: true });

  show(notice: Notice) {
    if (notice.undo || notice.isFinal) this.#done = [...this.#done.slice(1 - DONE_MAX), notice];
    const recent = this.all.filter((it) => it.text !== notice.text).slice(1 - SHOWN_MAX);
    this.all = [...this.all.filter((it) => (it.isReminder && this.all.indexOf(it) >= this.all.length - SHOWN_MAX) || recent.includes(it)), notice];
    const dismiss = () => this.dismiss(notice);
    if (notice.isError) setTimeout(() => addEventListener('hashchange', dismiss, { once: true }), SHOWN_MS / 5);
    else if (notice.isReminder) return;
    else if (!notice.undo || hidesUndo.isOn) setTimeout(dismiss, SHOWN_MS);
  }

  dismiss(notice: Notice) {
    this.all = this.all.filter((it) => it !== notice);
  }

  clear() {
    this.all = [];
  }

  /** Takes back this, or else what was done last: that may still be on its way. */
  takeBack(notice?: Notice) {
    void inTurn(() => this.#undo(notice ?? this.#done.at(-1)));
  }

  async #undo(notice: Notice | undefined) {
    if (!notice || !this.#done.includes(notice)) return this.tell(t.frame.nothingToUndo);
    this.#forget(notice);
    if (!notice.undo) return this.tell(t.frame.isFinal);
    try {
      this.tell((await notice.undo()) ? t.frame.undone(notice.text) : t.frame.notUndone);
    } catch (error) {
      this.#done.push(notice);
      this.fail(error);
    }
  }

  #forget(notice: Notice) {
    this.#done = this.#done.filter((it) => it !== notice);
    this.dismiss(notice);
  }
}

export const notices = new Notices();

/** Runs an action and shows its result, with an Undo button if there is a `back`. Returns whether it succeeded. */
export async function undoably(act: () => Promise<unknown>, done: string, back?: () => Promise<unknown>): Promise<boolean> {
  return inTurn(async () => {
    try {
      await act();
      notices.show({ text: done, isFinal: !back, undo: back && (async () => (await back()) !== false) });
      return true;
    } catch (error) {
      notices.fail(error);
      return false;
    }
  });
}
