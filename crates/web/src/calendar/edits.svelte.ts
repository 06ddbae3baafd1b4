// Edits of events, from the first keystroke until the node has them. They outlive the editor, a reload and a lost connection.
// Nothing is sent before Save.

import { explain, inTurn, isPassing } from '../lib/api';
import { confirm } from '../lib/confirm.svelte';
import { directory } from '../lib/directory.svelte';
import { notices, type Undo } from '../lib/notices.svelte';
import { isSame } from '../lib/patch';
import { login } from '../lib/session.svelte';
import { leavingRoom } from '../lib/surprises';
import { t } from '../lib/texts';
import { recall, store } from '../lib/typed.svelte';
import type { Booking, JsonObject, Occurrence } from '../lib/types';
import { said } from '../views/said';
import { attendeesOf, ownResponse } from './attendees';
import { hasVersions, isApproved } from './effective';
import { idOf, type Expected, type SavedEntry } from './entries';
import { changes, completed, entryOf, formOf, rebased, spanOf, withSpan, wrongWith, type Form } from './form';
import type { Scope, Span } from './moving';
import { occurrenceIn } from './recurrence';
import { detach, endBefore, leaveOut, split } from './split';
import { sameNow } from './where';
import { Contested, SeriesChanged, bookAgain, changeRoom, changeShown, newUid, remove, type Seen } from './writes';

/** By then every view has read what was saved. */
const REMEMBERED_MS = 60_000;

type Stored = Pick<Edit, 'occurrence' | 'before' | 'form' | 'scope' | 'nextUid' | 'submitted'>;

const formOfEntry = (it: SavedEntry) => formOf(it, it.occurrence.event, it.bookings[0]?.resource);

/** Somebody's work on one occurrence. */
export class Edit {
  /** As it was when they began to change what isn't saved. */
  occurrence: Occurrence;
  /** What the node has, as far as is known; and what they want. */
  before: Form;
  form: Form;
  scope: Scope;
  /** The form as of the last Save, until the node accepts or refuses it. */
  submitted = $state.raw<Form | null>(null);
  /** Of a part of the series that goes its own way: the same for as long as that has to be sent again. */
  nextUid: string;
  bookings = $state.raw<Booking[]>([]);
  problem = $state<string | null>(null);
  #contested = $state.raw<Contested | null>(null);
  /** What somebody else made of the same fields. */
  get theirs() { return this.#contested?.theirs.map(said).join('; ') ?? null; }
  /** Whether it is sent again by itself. */
  isWaiting = $state(false);
  isBusy = $state(false);
  /** When the node last took something of it (`performance.now()`). */
  savedAt = $state(0);
  #isRemoved = $state(false);
  /** Whether the last write awaits approval, so that calendars still show the approved version. */
  #isPending = false;
  /** What calendars call it that were read before it was saved. */
  #formerIds: string[] = [];
  /** The newest that the node has said. */
  #heard: { entry: SavedEntry; askedAt: number } | null = null;

  // Not `$derived`: an edit outlives the view that created it, and Svelte stops updating a destroyed view's derived values.
  get id() { return idOf(this.occurrence); }
  /** Whether the form has changed since the last Save. */
  get hasDraft() { return !isSame(this.form, this.submitted ?? this.before); }
  get isDirty() { return this.hasDraft || this.submitted !== null; }
  get isDeleted() { return this.occurrence.event.status === 'cancelled'; }
  /** A guest responds. Deleting the event would cancel it for everyone. */
  get #isGuest() { return ownResponse(this.occurrence.event) !== undefined; }
  get mayChange() { return login.mayBook && !this.occurrence.isLocked && !this.isDeleted && !this.#isGuest && this.occurrence.event['@type'] !== 'Task'; }

  constructor({ occurrence, before, form, scope, nextUid, submitted }: Stored) {
    if (submitted) [this.submitted, this.isWaiting, this.problem] = [submitted, true, t.event.waits];
    this.nextUid = nextUid;
    this.occurrence = $state.raw(occurrence);
    this.before = $state.raw(completed(before));
    this.form = $state(completed(form));
    this.scope = $state(scope);
  }

  toJSON = (): Stored => ({ occurrence: this.occurrence, before: this.before, form: this.form, scope: this.scope, nextUid: this.nextUid, submitted: this.submitted });

  /** Takes in what the node said when it was asked at that moment: in all fields but those that are being changed. */
  hear(entry: SavedEntry, askedAt: number) {
    if (this.isBusy || askedAt < Math.max(this.savedAt, this.#heard?.askedAt ?? 0)) return;
    this.#heard = { entry, askedAt };
    this.#isRemoved = false;
    this.#formerIds = [];
    this.bookings = entry.bookings;
    const { form, before } = rebased($state.snapshot(this.form), this.before, formOfEntry(entry));
    if (!isSame(form, this.form)) this.form = form;
    this.submitted &&= rebased(this.submitted, this.before, before).form;
    this.before = before;
    if (!this.isDirty) this.occurrence = entry.occurrence;
  }

  /** Whether a save that is still in progress has moved it from this ID to another. */
  isLeaving = (id: string | null) => this.isBusy && id !== null && id !== this.id && this.#formerIds.includes(id);

  /** Gives up what isn't saved. */
  discard() {
    this.form = structuredClone(this.submitted ?? this.before);
    if (this.submitted) return;
    this.problem = this.#contested = null;
    this.isWaiting = false;
    if (this.#heard) this.hear(this.#heard.entry, this.#heard.askedAt);
  }

  /** Gives up the fields that somebody else has changed too, and saves the others. */
  async keepTheirs() {
    if (!this.#heard) return this.discard();
    const now = formOfEntry(this.#heard.entry);
    this.form = rebased(now, this.before, $state.snapshot(this.form)).form;
    this.before = now;
    this.occurrence = this.#heard.entry.occurrence;
    await this.save();
  }

  /** Saves over what was shown of somebody else's, and over nothing newer. */
  keepOwn = () => this.save(this.#contested?.now);

  /** Submits the form for the chosen occurrences. */
  async save(over?: Seen) {
    this.#contested = null;
    this.problem = this.isDirty ? wrongWith(this.form, this.#meant(this.scope) === 'one') : null;
    if (this.problem || !this.isDirty) return;
    this.submitted = $state.snapshot(this.form);
    await this.send(over);
  }

  /** Sends the submitted form, without anything that was typed since. */
  send(over?: Seen): Promise<void> {
    const { scope } = this;
    return inTurn(async () => {
      const { submitted } = this;
      if (!submitted) return;
      this.isBusy = true;
      try {
        if (!isSame(submitted, this.before)) await this.#write(submitted, scope, over);
        [this.problem, this.isWaiting] = [null, false];
      } catch (error) {
        this.isWaiting = isPassing(error);
        if (error instanceof Contested) this.#contested = error;
        this.problem = error instanceof Contested ? null : this.isWaiting ? t.event.waits : explain(error);
      }
      if (!this.isWaiting && isSame(this.submitted, submitted)) this.submitted = null;
      if (!this.isWaiting) this.nextUid = newUid();
      this.isBusy = false;
    });
  }

  async #write(wanted: Form, scope: Scope, over?: Seen) {
    const { before } = this;
    const fields = { ...wanted, room: before.room };
    const isMoved = spanOf(wanted).start !== spanOf(before).start;
    let text = (isMoved ? t.event.moved : t.event.saved)(wanted.title);
    const undos: Undo[] = [];
    this.#isPending = false;
    // Another room would copy the occurrence to an event that has no approval.
    if (wanted.room !== before.room && this.#meant(scope) === 'one' && hasVersions(this.occurrence)) throw new Error(t.event.wrong.wholeSeries);
    // The old room may be taken at the new time.
    const beforeRoomChange = <T>(write: () => Promise<T>) => (before.room !== '' && wanted.room !== before.room ? leavingRoom(write) : write());
    try {
      const patchOf = (it: Occurrence) => changes(fields, before, it, this.#meant(scope));
      this.#formerIds.push(this.id);
      if (this.#meant(scope) === 'following') {
        const { first, isSaved, undo } = await beforeRoomChange(() => split(this.occurrence, this.nextUid, (series) => changes(fields, before, series, 'all'), over));
        this.occurrence = first;
        undos.push(undo);
        over = undefined;
        if (isSaved) this.before = fields;
      }
      if (!isSame(fields, this.before)) {
        undos.unshift(await beforeRoomChange(() => this.#change(patchOf, over)));
        this.before = fields;
      }
      if (wanted.room !== before.room) {
        const { bookings, undo } = await this.#changeRoom(before.room, wanted.room, scope);
        if (bookings.some((it) => it.state === 'displaced')) text = t.event.bookingLost(directory.roomName(wanted.room));
        undos.unshift(undo);
        this.before = wanted;
      }
    } finally {
      if (this.#isPending) {
        text = t.event.pending(before.title);
        const approved = { ...before, room: this.before.room };
        this.form = rebased($state.snapshot(this.form), this.before, approved).form;
        this.before = approved;
      }
      if (undos.length > 0) {
        this.savedAt = performance.now();
        notices.tell(text, async () => {
          for (const undo of undos) if (!(await undo())) return false;
          return true;
        });
      }
    }
  }

  async #change(patchOf: (it: Occurrence) => JsonObject, over?: Seen): Promise<Undo> {
    const it = this.occurrence;
    try {
      const { seen, undo, isPending } = await changeShown(it, patchOf(it), over);
      this.#isPending = isPending;
      this.occurrence = occurrenceIn(seen, it);
      return undo;
    } catch (error) {
      if (!(error instanceof SeriesChanged)) throw error;
      this.occurrence = await sameNow(it);
      return this.#change(patchOf);
    }
  }

  async #changeRoom(before: string, after: string, scope: Scope) {
    if (this.#meant(scope) !== 'one') return changeRoom(this.occurrence.uid, before, after);
    const done = await detach(this.occurrence, this.nextUid, after);
    this.occurrence = done.occurrence;
    return done;
  }

  /** The first and all that follow are all. */
  #meant(scope: Scope): Scope {
    const { recurrence_id, master } = this.occurrence;
    return recurrence_id === null || (scope === 'following' && recurrence_id === master.start) ? 'all' : scope;
  }

  /** What was dragged. Where it can't go, it snaps back. */
  async move(span: Span, scope: Scope) {
    // A drag must not send a draft along.
    if (this.hasDraft || (this.submitted && this.#meant(scope) !== this.#meant(this.scope))) return notices.fail(`${t.frame.unsent} ${this.before.title}`);
    this.scope = scope;
    this.form = withSpan(this.form, span);
    await this.save();
    if (this.problem === null || this.isWaiting) return;
    notices.fail(this.problem);
    this.form = withSpan(this.form, spanOf(this.before));
    this.problem = null;
  }

  /** Deletes it, and as many of its series as are meant. It is out of sight at once, and back if that fails. */
  async remove(close: () => void): Promise<void> {
    const organizer = attendeesOf(this.occurrence.event).find(({ isOrganizer }) => isOrganizer);
    const text = organizer && !directory.isMe(organizer.address) ? t.meeting.cancelForAll(this.before.title, organizer.name) : this.before.attendees.length > 0 && t.meeting.notifies;
    if (text && !(await confirm({ title: this.before.title, text, action: t.event.delete, isDanger: true }))) return;
    this.#isRemoved = true;
    close();
    return inTurn(async () => {
      const [{ uid }, scope] = [this.occurrence, this.#meant(this.scope)];
      const needsApproval = isApproved(this.occurrence);
      this.isBusy = true;
      this.#isRemoved = !needsApproval;
      try {
        const undo = scope === 'all' ? (await remove(uid, needsApproval)).undo : await this.#change(scope === 'one' ? leaveOut : endBefore);
        notices.tell((needsApproval ? t.event.cancellationPending : t.event.deleted)(this.before.title), scope === 'all' ? undo : async () => (await undo()) && bookAgain(uid));
        this.savedAt = performance.now();
        this.submitted = null;
        this.discard();
      } catch (error) {
        this.#isRemoved = false;
        notices.fail(error);
      }
      this.isBusy = false;
    });
  }

  /** How it differs from a calendar that was asked for at that moment. */
  expected(askedAt: number, showsDraft = true): Expected[] {
    if (!(showsDraft ? this.isDirty : this.submitted) && !this.isBusy && this.savedAt <= askedAt) return [];
    const entry = entryOf(showsDraft ? this.form : (this.submitted ?? this.before), this.id) ?? entryOf(this.before, this.id)!;
    const whole = { ...entry, occurrence: this.occurrence, bookings: this.bookings };
    return [{ replaces: [this.id, ...this.#formerIds], entry: this.#isRemoved ? null : whole }];
  }
}

class Edits {
  #all = $state.raw((recall<Stored[]>('edits') ?? []).map((it) => new Edit(it)));
  /** The one beside the calendar. */
  open = $state.raw<Edit | null>(null);
  unsent = $derived(this.#all.filter((it) => it.isDirty));

  constructor() {
    store('edits', () => this.unsent);
  }

  /** The work on an entry of a calendar that was asked for at that moment. */
  of(entry: SavedEntry, askedAt: number): Edit {
    let edit = this.#all.find((it) => it.id === entry.id);
    if (!edit) {
      edit = new Edit({ occurrence: entry.occurrence, before: formOfEntry(entry), form: formOfEntry(entry), scope: 'one', nextUid: newUid(), submitted: null });
      const isNeeded = (it: Edit) => it === this.open || it.expected(Math.max(0, performance.now() - REMEMBERED_MS)).length > 0;
      this.#all = [...this.#all.filter(isNeeded), edit];
    }
    // What it expects itself is no word of the node's.
    if (!entry.isExpected) edit.hear(entry, askedAt);
    return edit;
  }

  /** Opens this one, or none. Unsaved changes in the previous one stay as a draft. */
  show(id: string | null, entry?: SavedEntry, askedAt = 0) {
    // The address follows only when the save has finished.
    if (this.open?.isLeaving(id)) return;
    const next = entry ? this.of(entry, askedAt) : (this.#all.find((it) => it.id === id) ?? null);
    if (next === this.open) return;
    if (next && !next.isDirty) next.scope = next.occurrence.recurrence_id === null ? 'all' : 'one';
    this.open = next;
  }

  /** Sends again what didn't reach the node. */
  async send() {
    for (const edit of this.#all) if (edit.isWaiting) await edit.send();
  }

  expected = (askedAt: number) => this.#all.flatMap((it) => it.expected(askedAt, it === this.open));
}

export const edits = new Edits();
