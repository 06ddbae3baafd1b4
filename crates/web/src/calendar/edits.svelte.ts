// Edits of events, from the first keystroke until the node has them. They outlive the editor, a reload and a lost connection.
// Nothing is sent before Save.

import { announceWrite, inTurn, isPassing, writeCount } from '../lib/api';
import { directory } from '../lib/directory.svelte';
import { notices } from '../lib/notices.svelte';
import { isSame } from '../lib/patch';
import { login } from '../lib/session.svelte';
import { t } from '../lib/texts';
import { recall, store } from '../lib/typed.svelte';
import type { Booking, Occurrence } from '../lib/types';
import { said } from '../views/said';
import { attendeesOf, ownResponse } from './attendees';
import { hasVersions, isApproved } from './effective';
import { idOf, type Expected, type SavedEntry } from './entries';
import { changes, completed, entryOf, formOf, rebased, spanOf, withSpan, wrongWith, type Form } from './form';
import type { Scope, Span } from './moving';
import { conditionOn, contestedInParts, readOtherParts, type Parts } from './parts';
import { occurrenceAt, repeatOf } from './recurrence';
import { isStale, rebase, requestFor, roomChange, seenOver, sendEdit, undoOf, type EditRequest } from './scoped';
import { Contested, explainRefusal, lacksRoom, look, lookEffective, type Seen } from './writes';

/** By then every view has read what was saved. */
const REMEMBERED_MS = 60_000;

/** A request, with the form that it saves and the one that it began from. */
interface Sent {
  request: EditRequest;
  before: Form;
  form: Form;
}

type Stored = Pick<Edit, 'occurrence' | 'before' | 'form' | 'scope' | 'submitted'> & { sent?: Sent | null; parts?: Parts };

const formOfEntry = (it: SavedEntry): Form => ({ ...formOf(it, it.occurrence.event, it.bookings[0]?.resource), repeat: repeatOf(it.occurrence.master) });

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
  /** The request that has no answer yet. It is repeated as it is, so that the node makes it only once. */
  #sent = $state.raw<Sent | null>(null);
  /** The other parts of a split series, as they were when the user began. */
  #parts: Parts;
  #readingParts: Promise<unknown> = Promise.resolve();
  /** The page's number of writes at that time. */
  #writesBeforeParts = writeCount;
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
  /** What calendars call it that were read before it was saved. */
  #formerIds: string[] = [];
  /** The newest that the node has said. */
  #heard: { entry: SavedEntry; askedAt: number } | null = null;

  // Not `$derived`: an edit outlives the view that created it, and Svelte stops updating a destroyed view's derived values.
  get id() { return idOf(this.occurrence); }
  /** Whether the form has changed since the last Save. */
  get hasDraft() { return !isSame(this.form, this.submitted ?? this.before); }
  get isDirty() { return this.hasDraft || this.submitted !== null; }
  /** The occurrence as the calendar shows it, which is newer than the one that a draft began from. */
  get shown() { return this.#heard && this.#heard.askedAt >= this.savedAt ? this.#heard.entry.occurrence : this.occurrence; }
  get isDeleted() { return this.occurrence.event.status === 'cancelled'; }
  /** A guest responds. Deleting the event would cancel it for everyone. */
  get #isGuest() { return ownResponse(this.occurrence.event) !== undefined; }
  get mayChange() { return login.mayBook && !this.occurrence.isLocked && !this.isDeleted && !this.#isGuest && this.occurrence.event['@type'] !== 'Task'; }

  constructor({ occurrence, before, form, scope, submitted, sent, parts }: Stored) {
    if (submitted) [this.submitted, this.isWaiting, this.problem] = [submitted, true, t.event.waits];
    this.#sent = sent ?? null;
    this.#parts = parts ?? {};
    this.occurrence = $state.raw(occurrence);
    this.before = $state.raw(completed(before));
    this.form = $state(completed(form));
    this.scope = $state(scope);
  }

  toJSON = (): Stored => ({ occurrence: this.occurrence, before: this.before, form: this.form, scope: this.scope, submitted: this.submitted, sent: this.#sent, parts: this.#parts });

  /** Notes the state of the series' other parts. If that fails, a save compares them with the chosen one instead. */
  readParts() {
    this.#writesBeforeParts = writeCount;
    this.#readingParts = readOtherParts(this.occurrence).then((parts) => (this.#parts = parts), () => {});
  }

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
    if (this.isDirty) return;
    this.occurrence = entry.occurrence;
    // The user's own undo or restore is no colleague's change.
    if (this.#writesBeforeParts !== writeCount) this.readParts();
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
        const isRepeat = isSame(this.#sent?.form, submitted);
        const isDone = (await this.#finishSent()) && isRepeat;
        if (!isDone && !isSame(submitted, this.before)) await this.#write(submitted, scope, over);
        [this.problem, this.isWaiting] = [null, false];
      } catch (error) {
        this.isWaiting = isPassing(error);
        if (error instanceof Contested) this.#contested = error;
        this.problem = error instanceof Contested ? null : this.isWaiting ? t.event.waits : explainRefusal(error);
      }
      if (!this.isWaiting && isSame(this.submitted, submitted)) this.submitted = null;
      if (!this.isWaiting) this.#sent = null;
      this.isBusy = false;
    });
  }

  /** Repeats a request that got no answer. The node has either made it, and says so, or makes it now. Returns whether it is made. */
  async #finishSent(): Promise<boolean> {
    if (!this.#sent) return false;
    try {
      await this.#deliver(this.#sent);
      return true;
    } catch (error) {
      // It never arrived, and the event has changed since.
      if (isStale(error)) return false;
      throw error;
    }
  }

  /** Saves over other users' changes to other fields. */
  async #write(form: Form, chosenScope: Scope, over?: Seen) {
    const { before } = this;
    const scope = this.#meant(chosenScope);
    // Another room would copy the occurrence to an event that has no approval.
    if (form.room !== before.room && scope === 'one' && hasVersions(this.occurrence)) throw new Error(t.event.wrong.wholeSeries);

    await this.#readingParts;
    let seen = seenOver(this.occurrence, over);
    for (;;) {
      const patch = changes(form, before, seen, scope);
      const request = requestFor(seen, scope, { patch, parts: conditionOn(this.#parts), ...roomChange(before.room, form.room) });
      try {
        return await this.#deliver({ request, before, form });
      } catch (error) {
        if (!isStale(error)) throw error;
      }

      const chosen = await rebase(seen, scope, patch);
      const seenParts = this.#parts;
      if (scope !== 'one') this.#parts = await readOtherParts(chosen);
      const havePartsChanged = !isSame(conditionOn(this.#parts), conditionOn(seenParts));
      // Only its rooms have changed.
      if (chosen.etag === seen.etag && !havePartsChanged) throw new Error(t.policies.stale);

      const theirs = havePartsChanged ? contestedInParts(seenParts, this.#parts, { chosen, scope, patch, rooms: [before.room, form.room] }) : [];
      if (theirs.length > 0) throw new Error(t.event.otherParts([...new Set(theirs.map(said))].join('; ')));
      seen = chosen;
    }
  }

  /** Sends a request, and takes in its result. */
  async #deliver(sent: Sent) {
    const { request, before, form } = sent;
    this.#sent = sent;
    this.#formerIds.push(this.id);
    const result = await sendEdit(request);

    const { uid, pending } = result;
    const isLost = form.room !== before.room && (await lacksRoom(uid, form.room));
    const seen = await (hasVersions(this.occurrence) ? lookEffective(uid) : look(uid));
    this.#sent = null;

    const saved = rebased(form, before, this.before).form;
    if (pending) {
      // Calendars still show the approved version.
      const approved = { ...this.before, room: form.room };
      this.form = rebased($state.snapshot(this.form), saved, approved).form;
      this.before = approved;
      this.occurrence = occurrenceAt(seen, this.occurrence, this.occurrence.recurrence_id);
    } else {
      this.before = saved;
      this.occurrence = occurrenceAt(seen, { ...this.occurrence, uid }, result.recurrence_id ?? null);
    }

    this.readParts();
    this.savedAt = performance.now();
    announceWrite();
    const isMoved = spanOf(form).start !== spanOf(before).start;
    const done = isLost ? t.event.bookingLost(directory.roomName(form.room)) : (isMoved ? t.event.moved : t.event.saved)(form.title);
    notices.tell(pending ? t.event.pending(before.title) : done, undoOf(result));
  }

  /** An event that does not recur has no other occurrences. */
  #meant(scope: Scope): Scope {
    return this.occurrence.recurrence_id === null ? 'all' : scope;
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

  /** What a deletion means for other people, which its user must confirm. Undefined if it affects none. */
  get deletionWarning(): string | undefined {
    const organizer = attendeesOf(this.occurrence.event).find(({ isOrganizer }) => isOrganizer);
    if (organizer && !directory.isMe(organizer.address)) return t.meeting.cancelForAll(this.before.title, organizer.name);
    return this.before.attendees.length > 0 ? t.meeting.notifies : undefined;
  }

  /** Deletes it, and as many of its series as are meant. It is out of sight at once, and back if that fails. */
  remove(close: () => void): Promise<void> {
    const { savedAt, shown } = this;
    this.#isRemoved = true;
    close();
    return inTurn(async () => {
      // The user's own save may have finished meanwhile.
      const seen = this.savedAt === savedAt ? shown : this.occurrence;
      const needsApproval = isApproved(seen);
      this.isBusy = true;
      this.#isRemoved = !needsApproval;
      try {
        await this.#readingParts;
        const result = await sendEdit(requestFor(seen, this.scope, { delete: true, parts: conditionOn(this.#parts) }));
        notices.tell((result.pending ? t.event.cancellationPending : t.event.deleted)(this.before.title), undoOf(result));
        this.#sent = null;
        this.savedAt = performance.now();
        this.submitted = null;
        this.discard();
      } catch (error) {
        this.#isRemoved = false;
        notices.fail(isStale(error) ? t.event.notDeleted(this.before.title) : explainRefusal(error));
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
      edit = new Edit({ occurrence: entry.occurrence, before: formOfEntry(entry), form: formOfEntry(entry), scope: 'one', submitted: null });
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
    if (next && !next.isDirty) {
      next.scope = next.occurrence.recurrence_id === null ? 'all' : 'one';
      next.readParts();
    }
    this.open = next;
  }

  /** Sends again what didn't reach the node. */
  async send() {
    for (const edit of this.#all) if (edit.isWaiting) await edit.send();
  }

  expected = (askedAt: number) => this.#all.flatMap((it) => it.expected(askedAt, it === this.open));
}

export const edits = new Edits();
