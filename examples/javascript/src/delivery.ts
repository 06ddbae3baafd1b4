// Sends a draft's changes to an office until one answers, and waits for the result to reach the copy.

import type { Heads } from '@automerge/automerge';
import { type Connection, isUnknownSecret, type JsonResponse, post } from './connection.js';
import { FastiError } from './error.js';
import { entriesOf } from './history.js';
import { retryDelayMs, until } from './observable.js';
import type { Replica } from './replica.js';

/** An office may first have to load a large document. */
const REQUEST_TIMEOUT_MS = 60_000;
const RESULT_TIMEOUT_MS = 10_000;
/** More heads could exceed a proxy's limit on a URL. */
const HEADS_MAX = 32;
/** Every office would refuse the same draft. */
const INVALID_STATUSES = [400, 413, 422];
const NEEDS_CONFIRMATION = 'urn:fasti:problem:needs-confirmation';

/** What became of one value of a draft. */
export interface Outcome {
  policy?: string;
  /** The path in the policy, such as `terms/limits/meals`. Absent with `already_written`. */
  field?: string;
  outcome: 'applied' | 'pending' | 'conflict' | 'not_applied' | 'already_written';
  /** Why the result may differ from the user's intent. */
  reason?: string;
  /** The log entry that has the value. */
  entry?: string;
  /** Whether the value awaits approval, also in a conflict. */
  pending?: boolean;
}

export interface Submitted {
  outcomes: Outcome[];
  warnings: string[];
  /** `false` if a value awaits approval, or if the calendar did not show the written values within ten seconds. */
  isShown: boolean;
}

/** @internal An office's answer. */
export interface Answer {
  outcomes: Outcome[];
  warnings: string[];
  /** Absent while the office holds changes back. */
  heads?: Heads;
}

/** @internal */
export interface Delivery {
  document: string;
  /** The secret by which any office recognizes a retry. */
  name: string;
  /** Called for each attempt, with the office's address. */
  prepare(office: string): Promise<Attempt>;
  /** Called with the cause of each failure that is retried. */
  onDelay(cause: string): void;
  signal: AbortSignal;
}

/** @internal */
export interface Attempt {
  body: Uint8Array<ArrayBuffer>;
  /** The heads with which the draft has gone to other offices. */
  elsewhere: Heads;
  /** Whether the user accepts the effects that the draft does not name. */
  confirm?: boolean;
}

/** @internal Retries at every office until one accepts the draft. Throws if none ever can. */
export async function deliver(replica: Replica, delivery: Delivery): Promise<Answer> {
  const refusals = new Map<Connection, string>();

  for (let failures = 0; ; failures += 1) {
    const usable = replica.connections.filter((office) => !office.isFinal && !refusals.has(office));
    if (usable.length === 0) {
      const [refusal] = refusals.values();
      throw refusal ? new FastiError('forbidden', refusal) : revokedError();
    }

    const offices = officesToTry(replica, usable, delivery.document);
    if (offices.length === 0) delivery.onDelay("no office serves the draft's document");

    for (const office of offices) {
      const response = await send(office, delivery);
      if (!response) {
        delivery.onDelay('the office is unreachable');
        continue;
      }

      const detail = String(response.body.detail);
      if (response.status === 200) return response.body as unknown as Answer;
      if (INVALID_STATUSES.includes(response.status)) throw new FastiError('invalid', detail);
      if (response.body.type === NEEDS_CONFIRMATION) throw new FastiError('needs-confirmation', detail, response.body.warnings as string[]);

      if (isUnknownSecret(response)) {
        office.stop('revoked');
      } else if (response.status === 403) {
        refusals.set(office, detail);
      } else {
        // Status 410 is retried too, because this office may only be behind. A real replacement aborts the delivery.
        delivery.onDelay(detail);
      }
    }

    const connected = countConnected(replica);
    const hasNewOffice = (): boolean => countConnected(replica) > connected;
    await until(replica, hasNewOffice, { timeoutMs: retryDelayMs(failures), signal: delivery.signal });
  }
}

/** @internal Makes one attempt at one office. `undefined` if that fails for any reason. */
export async function deliverOnce(office: Connection, delivery: Omit<Delivery, 'onDelay'>): Promise<Answer | undefined> {
  if (office.isFinal) return undefined;
  const response = await send(office, delivery).catch(() => undefined);
  return response?.status === 200 ? (response.body as unknown as Answer) : undefined;
}

/** @internal Resolves to whether the copy shows the result in time. A pending change has no result to show. */
export function waitForResult(replica: Replica, answer: Answer, base: Heads, signal: AbortSignal): Promise<boolean> {
  const adopted = answer.outcomes.filter(({ outcome, pending }) => outcome !== 'not_applied' && !pending);
  const copy = replica.copy!;

  function isShown(): boolean {
    if (adopted.length === 0) return true;
    if (answer.heads) return copy.has(answer.heads);
    const arrived = entriesOf(copy.readOnly, base);
    return adopted.every(({ entry }) => !entry || arrived.includes(entry));
  }

  return until(replica, isShown, { timeoutMs: RESULT_TIMEOUT_MS, signal }).catch(() => false);
}

/** @internal */
export function revokedError(): FastiError {
  return new FastiError('revoked', 'the URL is wrong or was revoked; create one with fasti feed automerge, and add --edit to submit drafts');
}

/** Connected offices come first. The others are tried too, because a proxy may block only WebSockets. */
function officesToTry(replica: Replica, offices: Connection[], document: string): Connection[] {
  const candidates = offices.filter(({ session }) => !session || session.document === document);
  const connected = candidates.filter((office) => replica.stateOf(office) === 'connected');
  return [...new Set([...connected, ...candidates])];
}

function countConnected(replica: Replica): number {
  return replica.connections.filter((office) => replica.stateOf(office) === 'connected').length;
}

/** `undefined` if the office does not answer. */
async function send(office: Connection, { document, name, prepare, signal }: Omit<Delivery, 'onDelay'>): Promise<JsonResponse | undefined> {
  const { body, elsewhere, confirm } = await prepare(office.address);
  const url = office.submitUrl();
  url.searchParams.set('document', document);
  url.searchParams.set('draft', name);
  if (confirm) url.searchParams.set('confirm', 'true');
  // Without the list, the office assumes that any change may have gone elsewhere.
  if (elsewhere.length <= HEADS_MAX) url.searchParams.set('elsewhere', elsewhere.join(','));

  const response = await post(url, body, REQUEST_TIMEOUT_MS, signal).catch(() => undefined);
  signal.throwIfAborted();
  return response;
}
