// The browser's copy of the network's document. It follows one office at a time, and the app never edits it.

import { type AutomergeUrl, type DocHandle, Repo } from '@automerge/automerge-repo';
import { WebSocketClientAdapter } from '@automerge/automerge-repo-network-websocket';
import { IndexedDBStorageAdapter } from '@automerge/automerge-repo-storage-indexeddb';

const RETRY_MS = 1000;
/** The key in `localStorage` of the stored copy's URL. */
const URL_KEY = 'document';

export interface Calendar {
  policies: Record<string, Policy>;
}

export interface Policy {
  terms: Terms;
  amendments: Record<string, Record<string, unknown>>;
  status: 'active' | 'cancelled' | 'revoked';
  version: number;
}

export interface Terms {
  title: string;
  description: string;
  start_date: string;
  end_date?: string;
  [field: string]: unknown;
}

export class SyncedCalendar {
  handle?: DocHandle<Calendar>;
  isConnected = false;
  onChange: () => void = () => {};
  readonly #repo = new Repo({ storage: new IndexedDBStorageAdapter('fasti-calendar') });

  /** Shows the stored copy, and then connects. */
  async start(websocket: string): Promise<void> {
    const stored = localStorage.getItem(URL_KEY) as AutomergeUrl | null;
    // The browser may have evicted the copy. The office then sends it again.
    if (stored) await this.#follow(stored).catch(() => this.#repo.delete(stored));

    const network = this.#repo.networkSubsystem;
    network.on('peer', async ({ peerId }) => {
      this.isConnected = true;
      this.onChange();
      await this.#follow(peerId.split('/')[0] as AutomergeUrl);
    });
    network.on('peer-disconnected', () => {
      this.isConnected = false;
      this.onChange();
    });
    network.addNetworkAdapter(new WebSocketClientAdapter(websocket, RETRY_MS));
  }

  /** After an erasure, the document has a new URL. The old copy is deleted, because it has the erased text. */
  async #follow(url: AutomergeUrl): Promise<void> {
    const found = await this.#repo.find<Calendar>(url);
    const old = this.handle;
    if (found === old) return;

    this.handle = found;
    found.on('change', () => this.onChange());
    await this.#repo.flush([found.documentId]);
    localStorage.setItem(URL_KEY, url);
    if (old) this.#repo.delete(old.url);
    this.onChange();
  }
}
