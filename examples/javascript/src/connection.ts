// The WebSocket to one office, which reconnects until its URL is revoked.
//
// Each attempt uses a new stock adapter. The adapter's own retries are not used: they never end, and in Node.js they throw an
// uncaught error for any failure other than a refused connection.

import type { Heads, SyncState } from '@automerge/automerge';
import type { DocumentId, Message, PeerId } from '@automerge/automerge-repo/slim';
import { WebSocketClientAdapter } from '@automerge/automerge-repo-network-websocket';
import { retryDelayMs } from './observable.js';

/** An office can take 20 seconds to read its newest entries before it answers. */
const JOIN_TIMEOUT_MS = 30_000;
const PROBE_TIMEOUT_MS = 10_000;
/** The longest delay of a timer. */
const NEVER_MS = 2 ** 31 - 1;

const CLOSE_REPLACED = 1012;
const CLOSE_UNAVAILABLE = 1013;
const REASON_REVOKED = 'the URL was revoked';

/** The state of the sync on one socket. */
export interface Session {
  /** The URL of the document that the office serves. */
  readonly document: string;
  /** A digest of that document's erasures. Release 0.8 sends none. */
  readonly erasures?: string;
  /** `undefined` until the client asks for the document. */
  sync?: SyncState;
  /** The heads in the office's last message. */
  heads?: Heads;
  /** Whether the copy has had all of the office's changes at some time. */
  hasCaughtUp?: boolean;
  /** Whether Automerge refuses to merge the office's changes, as after a fork of a log. */
  isIncompatible?: boolean;
}

/** Why a connection has no session. The last two are final. */
export type Absence = 'connecting' | 'offline' | 'unavailable' | 'revoked' | 'wrong-url';

interface Listener {
  /** `isAnnounced` means that the office ended the previous session to replace its document. */
  joined(session: Session, isAnnounced: boolean): void;
  received(session: Session, message: Uint8Array): void;
  left(): void;
}

export class Connection {
  /** The office's URL without the secret. */
  readonly address: string;
  session?: Session;
  absence: Absence = 'connecting';
  readonly #websocket: URL;
  readonly #listener: Listener;
  readonly #closing = new AbortController();
  #adapter?: WebSocketClientAdapter;
  #timer?: ReturnType<typeof setTimeout>;
  #failures = 0;
  #isReplacementAnnounced = false;

  constructor(websocket: string, listener: Listener) {
    if (!/^wss?:\/\//.test(websocket) || !URL.canParse(websocket)) {
      throw new TypeError('expected the websocket URL that `fasti feed automerge` prints');
    }
    this.#websocket = new URL(websocket);
    this.#listener = listener;
    this.address = this.#websocket.origin + this.#websocket.pathname;
  }

  get isFinal(): boolean {
    return this.absence === 'revoked' || this.absence === 'wrong-url';
  }

  /** The `submit` URL that has the same secret. */
  submitUrl(): URL {
    return new URL(`${this.address.replace(/^ws/, 'http')}/submit${this.#websocket.search}`);
  }

  /** Starts a new session, and ends any earlier one. */
  open(): void {
    this.#dropSocket();
    if (this.#closing.signal.aborted) return;

    const adapter = new WebSocketClientAdapter(this.#websocket.href, NEVER_MS);
    // A close event follows each error.
    adapter.onError = () => {};
    adapter.onClose = (event?: CloseEvent) => void this.#retry(event);
    adapter.on('peer-candidate', ({ peerId, peerMetadata }) => this.#join(peerId, peerMetadata as Pick<Session, 'erasures'>));
    adapter.on('message', (message) => this.#receive(message));

    this.#adapter = adapter;
    this.#timer = setTimeout(() => void this.#retry(), JOIN_TIMEOUT_MS);
    adapter.connect(`fasti-client-${Math.random().toString(36).slice(2)}` as PeerId, { isEphemeral: true });
  }

  send(data: Uint8Array): void {
    const adapter = this.#adapter;
    // The adapter throws on a socket that is closing, as when an office sends an update and then shuts down.
    if (!adapter || !this.session || adapter.socket.readyState !== adapter.socket.OPEN) return;

    const documentId = this.session.document.replace('automerge:', '') as DocumentId;
    adapter.send({ type: 'sync', senderId: adapter.peerId!, targetId: adapter.remotePeerId!, documentId, data });
  }

  /** Stops for good. Further attempts would count as guesses of a secret, which an office answers with status 429. */
  stop(cause: 'revoked' | 'wrong-url'): void {
    this.close();
    this.absence = cause;
    this.#listener.left();
  }

  close(): void {
    this.#closing.abort();
    this.#dropSocket();
    if (!this.isFinal) this.absence = 'offline';
  }

  #join(peerId: string, { erasures }: Pick<Session, 'erasures'>): void {
    clearTimeout(this.#timer);
    // Release 0.8 also serves a document of the office's own, whose peer ID lacks the second part.
    const [document, office] = peerId.split('/');
    if (!office) return this.stop('wrong-url');

    const isAnnounced = this.#isReplacementAnnounced;
    this.#isReplacementAnnounced = false;
    this.absence = 'connecting';
    this.session = { document, erasures };
    this.#listener.joined(this.session, isAnnounced);
  }

  #receive({ type, data }: Message): void {
    if (type !== 'sync' || !data || !this.session) return;
    this.#failures = 0;
    this.#listener.received(this.session, data);
  }

  /** Handles the end of a socket. There is no event after a timeout. */
  async #retry(event?: CloseEvent): Promise<void> {
    const hadJoined = this.session !== undefined;
    const isUnavailable = event?.code === CLOSE_UNAVAILABLE;
    this.#dropSocket();
    if (event?.reason === REASON_REVOKED) return this.stop('revoked');

    if (event?.code === CLOSE_REPLACED) {
      this.#isReplacementAnnounced = true;
      this.#failures = 0;
    } else {
      this.absence = isUnavailable ? 'unavailable' : 'offline';
    }
    this.#listener.left();

    const refusal = hadJoined || isUnavailable ? undefined : await this.#findRefusal();
    if (refusal) return this.stop(refusal);
    if (this.#closing.signal.aborted) return;
    this.#timer = setTimeout(() => this.open(), retryDelayMs(this.#failures));
    this.#failures += 1;
  }

  /** Browsers hide why a WebSocket was refused. The submit route tells any origin, and writes nothing without a draft. */
  async #findRefusal(): Promise<'revoked' | 'wrong-url' | undefined> {
    try {
      const response = await post(this.submitUrl(), undefined, PROBE_TIMEOUT_MS, this.#closing.signal);
      if (String(response.body.type).endsWith('document-removed')) return 'wrong-url';
      return isUnknownSecret(response) ? 'revoked' : undefined;
    } catch {
      return undefined;
    }
  }

  #dropSocket(): void {
    clearTimeout(this.#timer);
    // Node.js reports the closing of a socket that is still connecting as an error, after the adapter has removed its listener.
    this.#adapter?.socket.addEventListener('error', () => {});
    this.#adapter?.disconnect();
    this.#adapter = undefined;
    this.session = undefined;
  }
}

export interface JsonResponse {
  status: number;
  /** An answer, or a problem with its `type` and `detail`. */
  body: Record<string, unknown>;
}

/** Throws unless a JSON response arrives in time. */
export async function post(url: URL, body: BodyInit | undefined, timeoutMs: number, signal: AbortSignal): Promise<JsonResponse> {
  signal.throwIfAborted();
  const request = new AbortController();
  const abort = (): void => request.abort();
  const timer = setTimeout(abort, timeoutMs);
  signal.addEventListener('abort', abort);

  try {
    const response = await fetch(url, { method: 'POST', body, signal: request.signal });
    return { status: response.status, body: await response.json() };
  } finally {
    clearTimeout(timer);
    signal.removeEventListener('abort', abort);
  }
}

/** An office accepts a valid secret at any rate, so `too-many-attempts` also means that this one is wrong. */
export function isUnknownSecret({ body }: JsonResponse): boolean {
  return /(unknown-feed|too-many-attempts)$/.test(String(body.type));
}
