// The browser's copy of a node's policy calendar: storage, connection, saving, and replaced documents.

import { type AutomergeUrl, type DocHandle, type UrlHeads, Repo, parseAutomergeUrl } from '@automerge/automerge-repo';
import { WebSocketClientAdapter } from '@automerge/automerge-repo-network-websocket';
import { IndexedDBStorageAdapter } from '@automerge/automerge-repo-storage-indexeddb';
import { type ReturnedEdit, type Terms, carryOver, plain, repeat, unansweredEdits } from './carry-over.mjs';

const RETRY_MS = 1000;
const STATE_KEY = ['state'];

/** The document. */
export interface Calendar {
  policies: Record<string, Policy>;
  edits?: Record<string, Answer> & { stopped?: { peer: string; reason: string } };
}

/** A policy that the user added has only terms until the node answers. */
export interface Policy {
  terms: Terms;
  standing?: string;
  pending?: string[];
  conflicts?: string[];
  conflict_values?: Record<string, unknown[]>;
}

export interface Answer {
  number: number;
  outcomes: Outcome[];
  warnings: string[];
}

export interface Outcome {
  policy?: string;
  field: string;
  outcome: 'applied' | 'pending' | 'conflict' | 'not_applied';
  value?: unknown;
  reason?: string;
  from?: string;
  pending?: boolean;
  folded_into?: string;
}

/** The document as the user saw it when starting to edit. */
export interface Version {
  url: AutomergeUrl;
  heads: UrlHeads;
  calendar: Calendar;
}

/** Stored as one record, so that its parts change together. */
interface State {
  current?: AutomergeUrl;
  /** A document to delete. The next start finishes an interrupted deletion. */
  obsolete?: AutomergeUrl;
  returned: ReturnedEdit[];
  /** Why the node no longer accepts this copy's changes. */
  stopped?: string;
}

export class Replica {
  state: State = { returned: [] };
  handle?: DocHandle<Calendar>;
  /** The URL of the node's current document, while connected. */
  peer?: AutomergeUrl;
  onChange: () => void = () => {};
  readonly #storage: IndexedDBStorageAdapter;
  readonly #repo: Repo;

  constructor(database: string) {
    this.#storage = new IndexedDBStorageAdapter(database);
    this.#repo = new Repo({ storage: this.#storage });
  }

  /** Loads the stored copy, then connects. In that order, a replacement that happened meanwhile is like any other. */
  async start(nodeUrl: string): Promise<void> {
    const stored = await this.#storage.load(STATE_KEY);
    if (stored) this.state = JSON.parse(new TextDecoder().decode(stored));
    if (this.state.obsolete) {
      await this.#storage.removeRange([parseAutomergeUrl(this.state.obsolete).documentId]);
      await this.#store({ obsolete: undefined });
    }
    if (this.state.current) this.#use(await this.#repo.find(this.state.current));

    const network = this.#repo.networkSubsystem;
    network.on('peer', ({ peerId }) => this.#follow(peerId as string as AutomergeUrl));
    network.on('peer-disconnected', () => {
      this.peer = undefined;
      this.onChange();
    });
    network.addNetworkAdapter(new WebSocketClientAdapter(nodeUrl, RETRY_MS));
  }

  version(): Version | undefined {
    const { handle } = this;
    return handle && { url: handle.url, heads: handle.heads(), calendar: plain(handle.doc()) as Calendar };
  }

  /** Writes fields of a policy, or adds it. `null` clears a field. Resolves when the edit is stored. */
  async save(seen: Version, policy: string, fields: Terms): Promise<void> {
    const handle = this.handle!;
    const isNew = !Object.hasOwn(seen.calendar.policies, policy);
    if (seen.url === handle.url) {
      // The node merges against the version that a change depends on. With `change`, that version would include updates
      // that arrived while the user typed, and the save would undo them.
      handle.changeAt(seen.heads, ({ policies }) => {
        if (isNew) policies[policy] = { terms: {} };
        for (const [name, value] of Object.entries(fields)) policies[policy].terms[name] = value;
      });
      await this.#repo.flush([handle.documentId]);
    } else {
      // The document was replaced while the user typed.
      const terms = isNew ? {} : seen.calendar.policies[policy].terms;
      const time = Math.floor(Date.now() / 1000);
      const edits = Object.entries(fields).map(([name, value]) => {
        return { policy, path: [name], value, bases: [terms[name] ?? null], time, isNew };
      });
      const returned = repeat(edits, handle);
      await this.#repo.flush([handle.documentId]);
      await this.#store({ returned: [...this.state.returned, ...returned] });
    }
  }

  dismiss(edit: ReturnedEdit): Promise<void> {
    return this.#store({ returned: this.state.returned.filter((other) => other !== edit) });
  }

  /** Makes the next start begin with an empty copy. Repeating the unanswered edits could stop that copy too. */
  discard(): Promise<void> {
    const handle = this.handle!;
    const returned = unansweredEdits(handle.doc()).map(({ policy, path, value, directives }) => {
      return { policy, path, value, directives, reason: 'the copy was discarded' };
    });
    return this.#store({
      current: undefined,
      obsolete: handle.url,
      stopped: undefined,
      returned: [...this.state.returned, ...returned],
    });
  }

  /** The node's peer ID is the URL of its current document. */
  async #follow(url: AutomergeUrl): Promise<void> {
    this.peer = url;
    this.onChange();
    // A download that lost its connection leaves the document unavailable until the next connection delivers it.
    const handle = await this.#repo.find<Calendar>(url, { allowableStates: ['ready', 'unavailable'] });
    await handle.whenReady().catch(console.warn);
    const old = this.handle;
    if (handle === old || !handle.isReady()) return;

    const returned = old ? carryOver(old.doc(), handle) : [];
    this.state.stopped = undefined;
    this.#use(handle);
    await this.#repo.flush([handle.documentId]);
    await this.#store({ current: url, obsolete: old?.url, returned: [...this.state.returned, ...returned] });
    if (old) this.#repo.delete(old.url);
  }

  #use(handle: DocHandle<Calendar>): void {
    this.handle?.off('change', this.#changed);
    this.handle = handle;
    handle.on('change', this.#changed);
    this.#changed();
  }

  readonly #changed = (): void => {
    // The user's other devices see the same entry, and can make it disappear while this copy is still stopped.
    const stopped = this.handle?.doc().edits?.stopped;
    if (stopped && !this.state.stopped && String(stopped.peer) === this.#repo.peerId) {
      void this.#store({ stopped: String(stopped.reason) });
    }
    this.onChange();
  };

  async #store(update: Partial<State>): Promise<void> {
    Object.assign(this.state, update);
    await this.#storage.save(STATE_KEY, new TextEncoder().encode(JSON.stringify(this.state)));
    this.onChange();
  }
}
