// A draft's life cycle: it is edited, stored with each change, submitted until an office answers, checked while it awaits approval,
// and then closed.

import * as Automerge from '@automerge/automerge';
import type { Connection } from './connection.js';
import type { Copy, Doc } from './copy.js';
import { type Answer, type Attempt, deliver, deliverOnce, type Outcome, type Submitted, waitForResult } from './delivery.js';
import { changeLog, deleteDraft, newRecord, saveRecord, timeOf, withPaths, withTouches } from './draft-record.js';
import type { OpenRecord, Path, ReplacedRecord, Submission } from './draft-record.js';
import { editable } from './editing.js';
import { FastiError } from './error.js';
import { entriesOf, headsWithEntries, originOf } from './history.js';
import { LongStrings } from './long-strings.js';
import type { Edit, EditableDocument, Policies } from './model.js';
import { apply, baseInCopy, baseWithout, hasPlace, hasValue, type TimedEdit } from './moving.js';
import { Observable } from './observable.js';
import { afterCheck, afterSubmit, approvedEntries, asApproved, isPending, isRefused, isRepeatable } from './outcomes.js';
import { policiesOf, valueAt } from './reading.js';
import { DIVERGENCE_DELAY_MS, type Replica } from './replica.js';
import { concat, type Store } from './storage.js';
import { bindText, type TextBinding } from './text-binding.js';

/** No office announces a rejection, so a draft with pending values asks this often. */
const CHECK_INTERVAL_MS = 15_000;
/** An office's limits on a draft's bytes, and on the operations of one change. */
const BYTES_MAX = 4 << 20;
const OPERATIONS_MAX = 131_072;
/** The directive that makes each submit of a policy a proposal. */
const REVIEW = ['terms', 'fasti:review'];

/**
 * - `open`: it can be edited and submitted.
 * - `submitting`: it is being sent, and can still be edited.
 * - `closed`: all of it is written and none awaits approval, or it was discarded, or its calendar was closed.
 * - `replaced`: it cannot continue in a fresh copy, as after an erasure. Its unsent values are in `Calendar.replacedDrafts`.
 */
export type DraftState = 'open' | 'submitting' | 'closed' | 'replaced';

/** @internal What a draft needs from its calendar. */
export interface DraftHost {
  store: Store;
  replica: Replica;
  /** Aborted when the calendar closes. */
  closing: AbortSignal;
}

/** Stops a submit that would propose a value again whose rejection the app has not seen. */
class UnseenRejection extends Error {}

/** Stops the delivery of a draft's changes when it gets another base. */
class Moved extends Error {}

/** An office's answer to a submission. */
interface Delivered {
  answer: Answer;
  office: string;
  submission: Submission;
}

/** A private clone of the calendar. It takes no newer changes: the office merges those when the draft is submitted. */
export class Draft extends Observable {
  readonly #host: DraftHost;
  #record: OpenRecord;
  #changes: Uint8Array[];
  /** Aborted with a `FastiError` when the draft ends. */
  readonly #ending = new AbortController();
  /** Aborted when the draft gets another base. */
  #moving = new AbortController();
  #doc: Doc;
  #strings = new LongStrings();
  #policies: Policies;
  #sending?: Promise<Submitted>;
  #delay?: string;
  /** The latest check. Checks run one at a time. */
  #checking = Promise.resolve();
  #checkTimer?: ReturnType<typeof setTimeout>;
  /** The state of the copy and the office that caused the last check. */
  #checkedState?: string;
  /** Whether a check has found a rejection since the current submit began. */
  #hasUnseenRejection = false;
  readonly #unsubscribe: () => void;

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

    this.#unsubscribe = host.replica.subscribe(() => {
      this.#leaveLostBase();
      this.#checkIfChanged();
    });
    this.#checkIfChanged();
  }

  get state(): DraftState {
    if (this.#ending.signal.aborted) return this.#ending.signal.reason.code;
    return this.#record.submission ? 'submitting' : 'open';
  }

  /** The policies with the draft's changes. */
  get policies(): Policies {
    return this.#policies;
  }

  /** The values that no office has taken yet, or that were rejected. */
  get unsent(): Edit[] {
    return this.#unsentPaths.map(([policy, ...path]) => ({ policy, path, value: valueAt(this.#policies, [policy, ...path]) }));
  }

  /** What became of the submitted values. A pending one turns `applied` after an approval, and `not_applied` after a rejection. */
  get outcomes(): readonly Outcome[] {
    return [...this.#record.outcomes, ...this.#record.dropped];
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
    if (this.#applyChange(edit)) this.notify();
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
   *
   * If an earlier value turns out to be rejected, it sends nothing, and resolves with that outcome. Another call proposes it again.
   *
   * After the error `needs-confirmation`, nothing is written and the draft is open again. `confirm` accepts that error's effects.
   */
  async submit(reason?: string, { confirm = false }: { confirm?: boolean } = {}): Promise<Submitted> {
    this.#ending.signal.throwIfAborted();
    const { submission, edited } = this.#record;
    if (this.#sending && edited.length === 0 && reason === undefined && !confirm) return this.#sending;

    const onlyAwaitsApproval = !this.#sending && edited.length === 0 && this.#awaitsApproval;
    if (onlyAwaitsApproval && this.#record.repeatable) {
      await this.#check();
      return this.#latestResult();
    }

    this.#shrink();
    this.#addSubmission(reason ?? submission?.reason, confirm);
    const sending = this.#sending ?? this.#startSending();
    this.#leaveLostBase();
    this.notify();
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

  /** @internal Takes the values of a replaced draft, and the outcomes of those that have no place. */
  restore(edits: TimedEdit[], dropped: Outcome[]): void {
    this.#replay(edits);
    if (dropped.length > 0) this.#updateRecord({ dropped });
    this.notify();
  }

  /** @internal Continues in a fresh copy that lacks its base. Returns `false` if its user must look at it first, or nothing is left of it. */
  moveToCopy(copy: Copy): boolean {
    const { wasAnswered } = this.#record;
    const edits = this.#timedEdits(this.#unsentPaths);
    const isAllSent = wasAnswered && edits.length === 0;
    if (isAllSent || !edits.every((edit) => hasPlace(copy.policies, edit))) return false;

    if (this.#undoesLostChange(copy, edits)) return false;

    this.#moveTo(copy, baseInCopy(copy, { edits, entries: entriesOf(this.#doc), wasAnswered }));
    return true;
  }

  /** @internal Stores only the unsent values, and returns their record if there are any. The caller then ends the draft. */
  reduceToValues(fresh: Copy): ReplacedRecord | undefined {
    const { name, created, submission, wasAnswered } = this.#record;
    const edits = this.#timedEdits(this.#unsentPaths);
    if (edits.length === 0) {
      deleteDraft(this.#host.store, name);
      return undefined;
    }

    const entries = entriesOf(this.#doc);
    const undoesLostChange = this.#undoesLostChange(fresh, edits);
    const record: ReplacedRecord = { kind: 'replaced', name, created, edits, reason: submission?.reason, entries, wasAnswered, undoesLostChange };
    saveRecord(this.#host.store, record);
    changeLog(this.#host.store, name).clear();
    return record;
  }

  /** @internal Frees the clone at once, because the garbage collector does not see WebAssembly's memory. */
  end(cause: FastiError): void {
    if (this.#ending.signal.aborted) return;
    this.#ending.abort(cause);
    this.#unsubscribe();
    clearTimeout(this.#checkTimer);
    Automerge.free(this.#doc);
    this.notify();
  }

  get #awaitsApproval(): boolean {
    return this.#record.outcomes.some(isPending);
  }

  get #unsentPaths(): Path[] {
    return withPaths(this.#record.submission?.paths ?? [], this.#record.edited);
  }

  /** The office at which a check writes nothing. */
  get #checkingOffice(): Connection | undefined {
    return this.#host.replica.connections.find(({ address }) => address === this.#record.repeatable?.office);
  }

  /** Returns whether the edit has changed anything. The office compares the change's time with those of colleagues' edits. */
  #applyChange(edit: (doc: EditableDocument) => void, time = Math.floor(Date.now() / 1000)): boolean {
    const paths: Path[] = [];
    const patchCallback = (patches: Automerge.Patch[]): void => void paths.push(...patches.flatMap(editedPath));

    const doc = Automerge.change(this.#doc, { patchCallback, time }, (proxy) => edit(editable(proxy, this.#strings)));
    if (doc === this.#doc) return false;

    const edited = withPaths(this.#record.edited, paths);
    const touches = withTouches(this.#record.touches ?? [], paths, time);
    if (edited !== this.#record.edited || touches !== this.#record.touches) this.#updateRecord({ edited, touches });
    this.#commit(doc);
    return true;
  }

  /** Keeps only each field's last value, if the changes are too large to submit. An office that has written some of them needs them all. */
  #shrink(): void {
    const { base, submission, wasAnswered } = this.#record;
    if (submission || wasAnswered) return;

    const bytes = this.#changes.reduce((sum, change) => sum + change.length, 0);
    const operations = Automerge.getChangesMetaSince(this.#doc, base).reduce((sum, { startOp, maxOp }) => sum + maxOp + 1 - startOp, 0);
    if (bytes > BYTES_MAX || operations > OPERATIONS_MAX) this.#moveTo(this.#host.replica.copy!, base);
  }

  /** Marks all changes so far as submitted. The last change's message is the reason. */
  #addSubmission(reason: string | undefined, confirm: boolean | undefined): void {
    const doc = Automerge.emptyChange(this.#doc, { message: reason });
    this.#updateRecord({ edited: [], submission: { changeCount: this.#changes.length + 1, paths: this.#unsentPaths, reason, confirm } });
    this.#commit(doc);
  }

  /** Some of the draft's values, with their policies' requests for approval. Without those, they would take effect at once. */
  #timedEdits(paths: Path[], policies: object = this.#policies): TimedEdit[] {
    const requests = paths.map(([id]) => [id, ...REVIEW]).filter((path) => valueAt(policies, path) !== undefined);
    return withPaths(paths, requests).map((whole) => {
      const [policy, ...path] = whole;
      return { policy, path, value: valueAt(policies, whole), time: timeOf(this.#record.touches ?? [], whole) };
    });
  }

  /** The values as they were submitted. Later typing is not part of the submission. */
  #submittedEdits({ changeCount, paths }: Submission): TimedEdit[] {
    if (changeCount >= this.#changes.length) return this.#timedEdits(paths);

    const { hash, time: submitted } = Automerge.decodeChange(this.#changes[changeCount - 1]);
    const edits = this.#timedEdits(paths, policiesOf(Automerge.view(this.#doc, [hash])));
    return edits.map((edit) => ({ ...edit, time: Math.min(edit.time ?? submitted, submitted) }));
  }

  /** A change for each value gives it its own time, and keeps it within the limit on one change. */
  #replay(edits: TimedEdit[]): void {
    for (const edit of edits) {
      if (hasPlace(this.#policies, edit)) this.#applyChange(({ policies }) => apply(policies, edit), edit.time);
    }
  }

  /**
   * Lets a submit proceed although the offices have lost changes that its base has. If its values need those changes, the calendar
   * takes a fresh copy, and so offers both.
   */
  #leaveLostBase(): void {
    const { base, submission } = this.#record;
    const lost = this.#host.replica.divergence?.changes ?? [];
    if (!submission || !lost.some(({ hash }) => base.includes(hash))) return;

    const hasMoved = this.#moveWithout(lost);
    if (!hasMoved) this.#host.replica.downloadAgain();
  }

  /**
   * Whether a value would be no edit in a fresh copy. For example, an office loses a limit's change from 1 to 2, and Ann sets it back to 1.
   * If another office still has that change, her edit must not have vanished when it returns. A replaced document's changes never do.
   */
  #undoesLostChange(copy: Copy, edits: Edit[]): boolean {
    if (copy.url !== this.#record.document) return false;
    const cloned = Automerge.view(this.#doc, this.#record.base).policies;
    const kept = headsWithEntries(copy.readOnly, new Set(entriesOf(this.#doc)));
    const fresh = Automerge.view(copy.readOnly, kept).policies;
    return edits.some((edit) => hasValue(fresh, edit) && !hasValue(cloned, edit));
  }

  /** Lets a submit proceed although its base has changes from both sides of a partition. A policy that they change waits for the merge. */
  #leaveDividedBase(): void {
    const changes = this.#host.replica.changesInTheWay(this.#record.base);
    const isAffected = ([id]: Path): boolean => changes.some((change) => originOf(change).policy === id);
    if (changes.length > 0 && !this.#unsentPaths.some(isAffected)) this.#moveWithout(changes);
  }

  /** Returns `false` if a value needs one of the changes. */
  #moveWithout(changes: Automerge.ChangeMetadata[]): boolean {
    const copy = this.#host.replica.copy!;
    const { base, wasAnswered } = this.#record;
    const heads = baseWithout(copy, base, changes, { edits: this.unsent, wasAnswered });
    if (heads) this.#moveTo(copy, heads);
    return heads !== undefined;
  }

  /** Starts again from another base under a new name, with the same unsent values. A submit continues. */
  #moveTo(copy: Copy, base: Automerge.Heads): void {
    const { name, created, dropped, edited, submission } = this.#record;
    const submitted = submission ? this.#submittedEdits(submission) : [];
    const unsubmitted = this.#timedEdits(edited);

    Automerge.free(this.#doc);
    this.#record = { ...newRecord(copy, base), created, dropped };
    this.#changes = [];
    this.#doc = copy.clone(base);
    this.#strings = new LongStrings();
    this.#policies = policiesOf(this.#doc);

    this.#replay(submitted);
    if (submission) this.#addSubmission(submission.reason, submission.confirm);
    this.#replay(unsubmitted);
    deleteDraft(this.#host.store, name);

    this.#moving.abort(new Moved());
    this.#moving = new AbortController();
    this.notify();
  }

  /** Takes a version that has one more change. */
  #commit(doc: Doc): void {
    const change = Automerge.getLastLocalChange(doc)!;
    this.#doc = doc;
    this.#policies = policiesOf(doc);
    this.#changes.push(change);
    changeLog(this.#host.store, this.#record.name).append(change);
  }

  #updateRecord(update: Partial<OpenRecord>): void {
    saveRecord(this.#host.store, Object.assign(this.#record, update));
  }

  #startSending(): Promise<Submitted> {
    this.#delay = undefined;
    this.#hasUnseenRejection = false;
    this.#sending = this.#send();
    return this.#sending;
  }

  async #send(): Promise<Submitted> {
    const answer = await this.#deliverLatest();
    if (!answer) return this.#latestResult();

    const { outcomes, warnings } = answer;
    const hasArrived = await waitForResult(this.#host.replica, answer, this.#record.base, this.#host.closing);
    const result = { outcomes: [...outcomes, ...this.#record.dropped], warnings, isShown: hasArrived && !this.#awaitsApproval };

    this.#closeIfDone();
    this.#scheduleCheck();
    return result;
  }

  /** The result of a submit that has sent nothing new. */
  #latestResult(): Submitted {
    return { outcomes: [...this.outcomes], warnings: [], isShown: !this.#awaitsApproval };
  }

  /** A pending draft stays, so that its user can correct it after a rejection. Notifies the listeners either way. */
  #closeIfDone(): void {
    const needsUser = this.#awaitsApproval || this.#record.outcomes.some(isRefused);
    if (!needsUser && this.state === 'open' && this.#record.edited.length === 0) this.discard();
    else this.notify();
  }

  /** Delivers the submission, and any that the app makes meanwhile. Returns all of their outcomes, unless a rejection stops it. */
  async #deliverLatest(): Promise<Answer | undefined> {
    const all: Answer = { outcomes: [], warnings: [] };
    let last: Delivered;

    try {
      do {
        last = await this.#deliverSubmission();
        this.#takeAnswer(last);
        all.outcomes.push(...last.answer.outcomes);
        all.warnings.push(...last.answer.warnings);
        all.heads = last.answer.heads;
      } while (last.submission !== this.#record.submission);
    } catch (error) {
      this.#endSubmission(() => true);
      this.#scheduleCheck();
      this.notify();
      if (error instanceof UnseenRejection) return undefined;
      throw error;
    }

    const refused = all.outcomes.filter(isRefused);
    this.#endSubmission(([id]) => refused.some(({ policy }) => policy === id));
    return all;
  }

  /** Retries until an office answers, and follows the draft to each new base. */
  async #deliverSubmission(): Promise<Delivered> {
    await this.#host.store.flush();
    const { document, name } = this.#record;
    const signal = AbortSignal.any([this.#ending.signal, this.#moving.signal]);

    let attempt!: Omit<Delivered, 'answer'>;
    const prepare = async (office: string): Promise<Attempt> => {
      await this.#checkBeforeAttempt(office);
      signal.throwIfAborted();
      attempt = { office, submission: this.#record.submission! };
      const { changeCount, confirm } = attempt.submission;
      return { ...(await this.#prepareAttempt(office, changeCount)), confirm };
    };
    const started = Date.now();
    const onDelay = (cause: string): void => {
      this.#delay = cause;
      if (Date.now() - started >= DIVERGENCE_DELAY_MS) this.#leaveDividedBase();
      this.notify();
    };

    try {
      const answer = await deliver(this.#host.replica, { document, name, prepare, onDelay, signal });
      return { answer, ...attempt };
    } catch (error) {
      if (error instanceof Moved) return this.#deliverSubmission();
      throw error;
    }
  }

  async #prepareAttempt(office: string, changeCount: number): Promise<Attempt> {
    this.#ending.signal.throwIfAborted();
    const changes = this.#changes.slice(0, changeCount);
    const head = Automerge.decodeChange(changes.at(-1)!).hash;

    const { [office]: own = [], ...others } = this.#record.sent;
    if (!own.includes(head)) this.#updateRecord({ sent: { ...others, [office]: [...own, head] } });

    // After a crash, the stored draft must have every change that an office has written.
    await this.#host.store.flush();
    return { body: concat(changes), elsewhere: [...new Set(Object.values(others).flat())] };
  }

  #takeAnswer({ answer, office, submission: { changeCount, paths } }: Delivered): void {
    const outcomes = afterSubmit(this.#record.outcomes, answer.outcomes);
    const proposed = ofPolicies(withPaths(this.#record.proposed, paths), outcomes.filter(isPending));
    const repeatable = isRepeatable(answer.outcomes) ? { office, changeCount } : this.#record.repeatable;
    this.#updateRecord({ wasAnswered: true, outcomes, proposed, repeatable });
  }

  #endSubmission(staysUnsent: (path: Path) => boolean): void {
    this.#sending = undefined;
    // A draft whose calendar has closed continues to submit after the next start.
    if (this.#ending.signal.aborted) return;

    const unsent = this.#record.submission!.paths.filter(staysUnsent);
    this.#updateRecord({ submission: undefined, edited: withPaths(this.#record.edited, unsent) });
  }

  /** An office takes any new submit as its user's wish to propose the rejected values again. */
  async #checkBeforeAttempt(target: string): Promise<void> {
    const office = this.#checkingOffice;
    // An unreachable office must not delay a submit at another one.
    if (office && (office.address === target || this.#host.replica.stateOf(office) === 'connected')) await this.#check();
    if (this.#hasUnseenRejection) throw new UnseenRejection();
  }

  /** Checks when a pending policy has changed, or the office has connected. */
  #checkIfChanged(): void {
    if (!this.#awaitsApproval) return;
    const { replica } = this.#host;
    const office = this.#checkingOffice;
    const isConnected = office !== undefined && replica.stateOf(office) === 'connected';
    const versions = this.#record.outcomes.filter(isPending).map(({ policy }) => replica.copy!.policies[policy!]?.version);

    const state = [isConnected, ...versions].join();
    if (state === this.#checkedState) return;
    this.#checkedState = state;
    void this.#check();
  }

  #scheduleCheck(): void {
    clearTimeout(this.#checkTimer);
    if (this.#ending.signal.aborted || !this.#awaitsApproval) return;
    this.#checkTimer = setTimeout(() => void this.#check(), CHECK_INTERVAL_MS);
  }

  /** Learns of decisions about the pending values, as outcomes.ts describes. */
  #check(): Promise<void> {
    this.#checking = this.#checking.then(async () => {
      if (this.#ending.signal.aborted || !this.#awaitsApproval) return;
      const { outcomes } = this.#record;
      const answer = await this.#repeatSubmit();

      const isCurrent = !this.#ending.signal.aborted && outcomes === this.#record.outcomes;
      if (isCurrent) this.#takeDecisions(answer);
      this.#scheduleCheck();
    });
    return this.#checking;
  }

  async #repeatSubmit(): Promise<Answer | undefined> {
    const { document, name, repeatable } = this.#record;
    const office = this.#checkingOffice;
    if (!office || !repeatable) return undefined;

    const prepare = (address: string): Promise<Attempt> => this.#prepareAttempt(address, repeatable.changeCount);
    return deliverOnce(office, { document, name, prepare, signal: this.#ending.signal });
  }

  #takeDecisions(answer: Answer | undefined): void {
    const { base, edited, outcomes: earlier, proposed } = this.#record;
    const checked = afterCheck(earlier, answer?.outcomes ?? []);
    const rejected = checked.filter((outcome) => isRefused(outcome) && !earlier.includes(outcome));

    // An approval also lists an entry whose value a colleague had replaced. Only an answer rules that out.
    const approved = answer ? approvedEntries(this.#host.replica.copy!.readOnly, base) : [];
    const isApproved = ({ policy, entry }: Outcome): boolean => approved.includes(entry!) || this.#showsProposed(policy!);
    const outcomes = checked.map((outcome) => (isPending(outcome) && isApproved(outcome) ? asApproved(outcome) : outcome));
    if (Automerge.equals(outcomes, earlier)) return;

    if (rejected.length > 0) this.#hasUnseenRejection = true;
    this.#updateRecord({ outcomes, edited: withPaths(edited, ofPolicies(proposed, rejected)), proposed: ofPolicies(proposed, outcomes.filter(isPending)) });
    this.#closeIfDone();
  }

  /** Whether the copy has exactly the values that the draft has proposed for a policy. */
  #showsProposed(policy: string): boolean {
    const isEditedSince = this.unsent.some((edit) => edit.policy === policy);
    const paths = this.#record.proposed.filter(([id]) => id === policy);
    const isShown = (path: Path): boolean => Automerge.equals(valueAt(this.#host.replica.copy!.policies, path), valueAt(this.#policies, path));
    return !isEditedSince && paths.length > 0 && paths.every(isShown);
  }
}

/** The paths within the policies that the outcomes name. */
function ofPolicies(paths: Path[], outcomes: Outcome[]): Path[] {
  return paths.filter(([id]) => outcomes.some(({ policy }) => policy === id));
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
