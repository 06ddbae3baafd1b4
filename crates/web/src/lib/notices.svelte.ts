// Short messages about what has just happened, which are shown and read out. An act can be undone from its message, and the last
// act also with Ctrl+Z.

import { explain, inTurn, writeCount } from './api';
import { hidesUndo } from './settings';
import { t } from './texts';

/** False if somebody else changed it since. */
export type Undo = () => Promise<boolean>;

export interface Notice {
  text: string;
  isError?: boolean;
  undo?: Undo | undefined;
  /** Stays until it is dismissed, because the user may be away. */
  isReminder?: boolean;
  /** Where more is said. */
  href?: string;
}

const SHOWN_MS = 10_000;
const SHOWN_MAX = 3;

class Notices {
  all = $state.raw<Notice[]>([]);
  /** The last act that could be undone, if it has not been, and the page's number of writes after that act or its undoing. */
  #last: { notice?: Notice; writeCount: number } = { writeCount: 0 };

  tell(text: string, undo?: Undo) {
    this.show({ text, undo });
  }

  /** Stays until it is dismissed, or its reader has gone on: what went wrong must not pass unseen. */
  fail = (error: unknown) => this.show({ text: explain(error), isError: true });

  show(notice: Notice) {
    if (notice.undo) this.#last = { notice, writeCount };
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

  /** Leaves nothing of a user whose access has ended. */
  forget() {
    this.clear();
    this.#last = { writeCount };
  }

  /** Undoes the act of a notice that is shown. */
  takeBack(notice: Notice) {
    if (!this.all.includes(notice)) return;
    this.dismiss(notice);
    void inTurn(() => this.#undo(notice));
  }

  /** Undoes the last act, which may still be on its way. It never reaches past a later write, such as an import. */
  takeBackLast() {
    void inTurn(async () => {
      const { notice } = this.#last;
      if (this.#last.writeCount !== writeCount) return this.tell(t.frame.lastIsFinal);
      if (!notice) return this.tell(t.frame.nothingToUndo);
      this.dismiss(notice);
      await this.#undo(notice);
    });
  }

  async #undo(notice: Notice) {
    try {
      const isUndone = await notice.undo!();
      this.#last = { writeCount };
      this.tell(isUndone ? t.frame.undone(notice.text) : t.frame.notUndone);
    } catch (error) {
      // Ctrl+Z tries again.
      this.#last = { notice, writeCount };
      this.fail(error);
    }
  }
}

export const notices = new Notices();

/** Runs an action and shows its result, with an Undo button if there is a `back`. Returns whether it succeeded. */
export async function undoably(act: () => Promise<unknown>, done: string, back?: () => Promise<unknown>): Promise<boolean> {
  return inTurn(async () => {
    try {
      await act();
      notices.tell(done, back && (async () => (await back()) !== false));
      return true;
    } catch (error) {
      notices.fail(error);
      return false;
    }
  });
}
