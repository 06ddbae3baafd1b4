// A draft's life cycle: it is edited, stored with each change, submitted until an office answers, and then closed.

import * as Automerge from '@automerge/automerge';
import type { Doc } from './copy.js';
import { type Answer, type Attempt, deliver, type Submitted, waitForResult } from './delivery.js';
import { changeLog, deleteDraft, type OpenRecord, type Path, type ReplacedRecord, saveRecord, type Submission, withPaths } from './draft-record.js';
import { editable } from './editing.js';
import { FastiError } from './error.js';
import type { Edit, EditableDocument, Policies } from './model.js';
import { Observable } from './observable.js';
import { entriesOf, policiesOf, valueAt } from './reading.js';
import type { Replica } from './replica.js';
import { concat, type Store } from './storage.js';
import { bindText, type TextBinding } from './text-binding.js';

/**
 * - `open`: it can be edited and submitted.
 * - `submitting`: it is being sent, and can still be edited.
 * - `closed`: an office has written all of it, or it was discarded, or its calendar was closed.
 * - `replaced`: its document was replaced. Its unsent values are in `Calendar.replacedDrafts`.
 */
export type DraftState = 'open' | 'submitting' | 'closed' | 'replaced';

/** @internal What a draft needs from its calendar. */
export interface DraftHost {
  store: Store;
  replica: Replica;
  /** Aborted when the calendar closes. */
  closing: AbortSignal;
}

/** A private clone of the calendar. It takes no newer changes: the office merges those when the draft is submitted. */
export class Draft extends Observable {
  readonly #host: DraftHost;
  readonly #record: OpenRecord;
  readonly #changes: Uint8Array[];
  /** Aborted with a `FastiError` when the draft ends. */
  readonly #ending = new AbortController();
  #doc: Doc;
  #policies: Policies;
  #sending?: Promise<Submitted>;
  #delay?: string;

  /** @internal `base` is a clone at the record's base, which the draft then owns. */
  constructor(host: DraftHost, record: OpenRecord, base: Doc) {
    super();
    this.#host = host;
    this.#record = record;

    // A crash can have cut off the last chunk.
    const stored = changeLog(host.store, record.name).takeChunks();
    this.#changes = stored.map(({ bytes }) => bytes).filter(isChange);
    [this.#doc] = Automerge.applyChanges(base, this.#changes);
    this.#policies = policiesOf(this.#doc);

    // The app can ask for the result with `submit`, but need not.
    if (record.submission) this.#startSending().catch(() => {});
  }

  get state(): DraftState {
    if (this.#ending.signal.aborted) return this.#ending.signal.reason.code;
    return this.#record.submission ? 'submitting' : 'open';
  }

  /** The policies with the draft's changes. */
  get policies(): Policies {
    return this.#policies;
  }

  /** The values that no office has taken yet. */
  get unsent(): Edit[] {
    const paths = withPaths(this.#record.submission?.paths ?? [], this.#record.edited);
    return paths.map(([policy, ...path]) => ({ policy, path, value: valueAt(this.#policies, [policy, ...path]) }));
  }

  /** Why the last attempt to submit has failed, while the draft is `submitting`. */
  get delay(): string | undefined {
    return this.state === 'submitting' ? this.#delay : undefined;
  }

  /**
   * Edits the draft with ordinary assignments. It is cheap enough for every keystroke. Assigning the shown value of a conflict
   * settles that conflict, and any other assignment of an unchanged string or number does nothing.
   */
  change(edit: (doc: EditableDocument) => void): void {
    this.#ending.signal.throwIfAborted();
    const paths: Path[] = [];
    const patchCallback = (patches: Automerge.Patch[]): void => void paths.push(...patches.flatMap(editedPath));

    const doc = Automerge.change(this.#doc, { patchCallback }, (proxy) => edit(editable(proxy)));
    if (doc === this.#doc) return;

    const edited = withPaths(this.#record.edited, paths);
    if (edited !== this.#record.edited) this.#updateRecord({ edited });
    this.#commit(doc);
  }

  /** Binds one of a policy's original terms to an editor, as in `automergeSyncPlugin(draft.bind(id))`. */
  bind(policy: string, field = 'description'): TextBinding {
    if (!Object.hasOwn(this.#policies, policy)) throw new RangeError(`the draft has no policy ${policy}`);
    const read = (): string => String(valueAt(this.#policies, [policy, 'terms', field]) ?? '');
    const write = (text: string): void => this.change(({ policies }) => (policies[policy].terms[field] = text));
    return bindText(this, read, write);
  }

  /**
   * Sends the draft's changes so far, and retries until an office answers, also after a reload. Resolves when the calendar shows the
   * result, or at once if that awaits approval. The draft then closes, unless a value is pending or was not applied, or it was edited
   * meanwhile. While the draft is `submitting`, a call without a reason or new edits only waits for the result.
   */
  async submit(reason?: string): Promise<Submitted> {
    this.#ending.signal.throwIfAborted();
    const { submission, edited } = this.#record;
    if (this.#sending && edited.length === 0 && reason === undefined) return this.#sending;

    // The last change's message is the reason.
    const message = reason ?? submission?.reason;
    const doc = Automerge.emptyChange(this.#doc, { message });
    const paths = withPaths(submission?.paths ?? [], edited);
    this.#updateRecord({ edited: [], submission: { changeCount: this.#changes.length + 1, paths, reason: message } });

    const sending = this.#sending ?? this.#startSending();
    this.#commit(doc);
    return sending;
  }

  /** Deletes the draft, and stops retrying. An office may already have written a submit. */
  discard(): void {
    if (this.#ending.signal.aborted) return;
    deleteDraft(this.#host.store, this.#record.name);
    this.end(new FastiError('closed', 'the draft is closed; start another with calendar.draft()'));
  }

  /** @internal */
  get record(): Readonly<OpenRecord> {
    return this.#record;
  }

  /** @internal Stores only the unsent values, and returns their record if there are any. The caller then ends the draft. */
  reduceToValues(): ReplacedRecord | undefined {
    const { name, created, submission, wasAnswered } = this.#record;
    const edits = this.unsent;
    if (edits.length === 0) {
      deleteDraft(this.#host.store, name);
      return undefined;
    }

    const entries = entriesOf(this.#doc);
    const record: ReplacedRecord = { kind: 'replaced', name, created, edits, reason: submission?.reason, entries, wasAnswered };
    saveRecord(this.#host.store, record);
    changeLog(this.#host.store, name).clear();
    return record;
  }

  /** @internal Frees the clone at once, because the garbage collector does not see WebAssembly's memory. */
  end(cause: FastiError): void {
    if (this.#ending.signal.aborted) return;
    this.#ending.abort(cause);
    Automerge.free(this.#doc);
    this.notify();
  }

  /** Takes a version that has one more change. */
  #commit(doc: Doc): void {
    const change = Automerge.getLastLocalChange(doc)!;
    this.#doc = doc;
    this.#policies = policiesOf(doc);
    this.#changes.push(change);
    changeLog(this.#host.store, this.#record.name).append(change);
    this.notify();
  }

  #updateRecord(update: Partial<OpenRecord>): void {
    saveRecord(this.#host.store, Object.assign(this.#record, update));
  }

  #startSending(): Promise<Submitted> {
    this.#delay = undefined;
    this.#sending = this.#send();
    return this.#sending;
  }

  async #send(): Promise<Submitted> {
    const answer = await this.#deliverLatest();
    const { outcomes, warnings } = answer;
    const isShown = await waitForResult(this.#host.replica, answer, this.#record.base, this.#host.closing);

    // A pending draft stays, so that its user can correct it after a rejection.
    const needsUser = outcomes.some(({ outcome, pending }) => outcome === 'not_applied' || pending);
    if (!needsUser && this.state === 'open' && this.#record.edited.length === 0) this.discard();
    else this.notify();
    return { outcomes, warnings, isShown };
  }

  /** Delivers the submission, and any that the app makes meanwhile. Returns all of their outcomes. */
  async #deliverLatest(): Promise<Answer> {
    const { store, replica } = this.#host;
    const { document, name } = this.#record;
    const all: Answer = { outcomes: [], warnings: [] };
    let sent: Submission | undefined;
    const prepare = (office: string): Promise<Attempt> => {
      sent = this.#record.submission;
      return this.#prepareAttempt(office);
    };
    const onDelay = (cause: string): void => {
      this.#delay = cause;
      this.notify();
    };

    try {
      do {
        // Meanwhile, `submit` adds the submission's last change.
        await store.flush();
        const answer = await deliver(replica, { document, name, prepare, onDelay, signal: this.#ending.signal });
        all.outcomes.push(...answer.outcomes);
        all.warnings.push(...answer.warnings);
        all.heads = answer.heads;
      } while (sent !== this.#record.submission);
    } catch (error) {
      this.#endSubmission(() => true);
      this.notify();
      throw error;
    }

    const refused = all.outcomes.filter(({ outcome }) => outcome === 'not_applied');
    this.#record.wasAnswered = true;
    this.#endSubmission(([id]) => refused.some(({ policy }) => policy === id));
    return all;
  }

  async #prepareAttempt(office: string): Promise<Attempt> {
    this.#ending.signal.throwIfAborted();
    const changes = this.#changes.slice(0, this.#record.submission!.changeCount);
    const head = Automerge.decodeChange(changes.at(-1)!).hash;

    const { [office]: own = [], ...others } = this.#record.sent;
    if (!own.includes(head)) this.#updateRecord({ sent: { ...others, [office]: [...own, head] } });

    // After a crash, the stored draft must have every change that an office has written.
    await this.#host.store.flush();
    return { body: concat(changes), elsewhere: [...new Set(Object.values(others).flat())] };
  }

  #endSubmission(staysUnsent: (path: Path) => boolean): void {
    this.#sending = undefined;
    // A draft whose calendar has closed continues to submit after the next start.
    if (this.#ending.signal.aborted) return;

    const unsent = this.#record.submission!.paths.filter(staysUnsent);
    this.#updateRecord({ submission: undefined, edited: withPaths(this.#record.edited, unsent) });
  }
}

/** The value that a patch changes, if it is in a policy. A text or a list counts as one value. */
function editedPath({ path }: Automerge.Patch): Path[] {
  const firstIndex = path.findIndex((key) => typeof key === 'number');
  const [root, ...keys] = (firstIndex < 0 ? path : path.slice(0, firstIndex)) as string[];
  return root === 'policies' && keys.length > 0 ? [keys] : [];
}

function isChange(bytes: Uint8Array): boolean {
  try {
    Automerge.decodeChange(bytes);
    return true;
  } catch {
    return false;
  }
}
