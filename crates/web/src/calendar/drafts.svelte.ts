// New events, from the first letter until the node has them.

import { inTurn, isPassing } from '../lib/api';
import { DEFAULT_CALENDAR, directory } from '../lib/directory.svelte';
import { notices } from '../lib/notices.svelte';
import { t } from '../lib/texts';
import { localNow, unwall, wall } from '../lib/time';
import { recall, store, typed } from '../lib/typed.svelte';
import { idOf, type Expected } from './entries';
import { filter } from './filter.svelte';
import { completed, entryOf, formOf, newEvent, spanOf, withSpan, type Form } from './form';
import type { Span } from './moving';
import { alignedTo } from './recurrence';
import { create, explainRefusal, newUid } from './writes';

const HOUR = 3_600_000;

interface Added {
  /** Chosen here, so that it is there once, however often it has to be sent. */
  uid: string;
  form: Form;
  /** When the node had it (`performance.now()`). */
  savedAt?: number;
}

const recalled = recall<Form>('draft');

class Drafts {
  /** The line above the calendar, and what is understood of it. */
  line = typed('line', '');
  understood = $state.raw<Form | null>(null);
  /** The one beside the calendar. */
  open = $state(recalled && completed(recalled));
  #added = $state(recall<Added[]>('added') ?? []);
  unsent = $derived(this.#added.filter((it) => it.savedAt === undefined));
  #isSending = false;

  constructor() {
    store('draft', () => this.open);
    store('added', () => this.unsent);
  }

  /** Opens one at this time. What was typed so far stays in it. */
  begin(span: Span, room?: string) {
    if (this.understood) this.expand();
    const form = this.open ? withSpan(this.open, span) : formOf(span, {});
    this.open = { ...form, repeat: alignedTo(form.repeat, form.startDay), room: room ?? form.room };
  }

  /** Goes on with the line beside the calendar. */
  expand() {
    this.#reopen(this.understood);
    this.line.now = '';
    this.understood = null;
  }

  discard = () => this.#reopen(null);

  #reopen(form: Form | null) {
    const old = $state.snapshot(this.open);
    this.open = form;
    if (!old || (old.title + old.notes + old.place).trim() === '') return;
    notices.tell(t.add.thrownAway(old.title || t.event.new), async () => (this.#reopen(old), true));
  }

  add(form: Form) {
    this.#added.push({ uid: newUid(), form: $state.snapshot(form) });
    filter.set(form.calendar || DEFAULT_CALENDAR, true);
    void this.send();
  }

  /** Sends all that the node doesn't have, as far as it answers. */
  async send() {
    if (this.#isSending || this.unsent.length === 0) return;
    this.#isSending = true;
    await inTurn(async () => {
      while (this.unsent[0] && (await this.#send(this.unsent[0])));
    });
    this.#isSending = false;
  }

  async #send(added: Added): Promise<boolean> {
    const { uid, form } = added;
    try {
      const { bookings, undo } = await create(uid, newEvent(completed(form)), form.room);
      const isLost = bookings.some((it) => it.state === 'displaced');
      notices.tell(isLost ? t.add.addedBut(form.title.trim(), directory.roomName(form.room)) : t.add.added(form.title.trim()), undo);
      added.savedAt = performance.now();
    } catch (error) {
      if (isPassing(error)) return false;
      this.#added = this.#added.filter((it) => it !== added);
      this.#reopen(form);
      notices.fail(explainRefusal(error));
    }
    return true;
  }

  /** What a calendar lacks that was asked for at that moment. */
  expected(askedAt: number): Expected[] {
    const typing = [this.understood, this.open].flatMap((form, place) => (form ? { replaces: [], entry: entryOf(form, `draft ${place}`) } : []));
    const added = this.#added.filter((it) => (it.savedAt ?? Infinity) > askedAt).map(({ uid, form }) => {
      const id = idOf({ uid, recurrence_id: form.repeat.frequency === 'never' ? null : spanOf(form).start });
      return { replaces: [id], entry: entryOf(form, id) };
    });
    return [...typing, ...added];
  }
}

/** Today from the next full hour on; on other days in the morning. */
export function nextHour(day: string): Span {
  const start = localNow().startsWith(day) ? Math.ceil(wall(localNow()) / HOUR) * HOUR : wall(day) + 9 * HOUR;
  return { start: unwall(start), end: unwall(start + HOUR), isWholeDays: false };
}

export const drafts = new Drafts();
