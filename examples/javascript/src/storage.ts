// Named logs of chunks in a stock storage adapter.
//
// No chunk is ever overwritten, because an adapter need not write atomically. Writes run one at a time and in order, so a crash
// leaves an earlier state.

import { cbor, type StorageAdapterInterface } from '@automerge/automerge-repo/slim';
import { Observable } from './observable.js';
import { lockStorage, type Release } from './storage-lock.js';

const ROOT_KEY = 'fasti';

export interface Chunk {
  /** Ascends within a log. */
  position: number;
  bytes: Uint8Array;
}

export class Store extends Observable {
  /** The last failure of a write. */
  error?: Error;
  readonly #adapter?: StorageAdapterInterface;
  readonly #logs = new Map<string, Log>();
  #queue = Promise.resolve();
  #queueLength = 0;
  #release?: Release;

  /** Keeps the storage to itself until `close`. Without an adapter, nothing is stored. */
  static async open(adapter?: StorageAdapterInterface): Promise<Store> {
    const store = new Store(adapter);
    if (!adapter) return store;

    store.#release = await lockStorage(adapter);
    try {
      for (const { key, data } of await adapter.loadRange([ROOT_KEY])) {
        const [, log, chunkName] = key;
        if (data) store.log(log).restore(chunkName, data);
      }
    } catch (error) {
      await store.close();
      throw error;
    }
    return store;
  }

  private constructor(adapter?: StorageAdapterInterface) {
    super();
    this.#adapter = adapter;
  }

  get isEnabled(): boolean {
    return this.#adapter !== undefined;
  }

  get isSaved(): boolean {
    return this.isEnabled && this.#queueLength === 0 && !this.error;
  }

  log(name: string): Log {
    if (!this.#logs.has(name)) this.#logs.set(name, new Log(this, name));
    return this.#logs.get(name)!;
  }

  /** The rest of each log's name that starts with the prefix. */
  namesAfter(prefix: string): string[] {
    const names = [...this.#logs.keys()].filter((name) => name.startsWith(prefix));
    return names.map((name) => name.slice(prefix.length));
  }

  /** Resolves when every earlier write has succeeded or failed. */
  flush(): Promise<void> {
    return this.#queue;
  }

  /** Finishes the writes, and leaves the storage to the next calendar. */
  async close(): Promise<void> {
    await this.flush();
    this.#release?.();
    this.#release = undefined;
  }

  enqueue(write: (adapter: StorageAdapterInterface) => Promise<void>): void {
    const adapter = this.#adapter;
    if (!adapter) return;

    this.#queueLength += 1;
    this.#queue = this.#queue.then(async () => {
      try {
        await write(adapter);
      } catch (error) {
        this.error = error as Error;
      }
      this.#queueLength -= 1;
      if (this.#queueLength === 0) this.notify();
    });
  }
}

export class Log {
  /** The position of the last chunk. */
  position = 0;
  #chunkNames: string[] = [];
  #loaded: Chunk[] = [];

  constructor(
    private readonly store: Store,
    private readonly name: string,
  ) {}

  get length(): number {
    return this.#chunkNames.length;
  }

  restore(chunkName: string, bytes: Uint8Array): void {
    const position = parseInt(chunkName, 10);
    this.position = Math.max(this.position, position);
    this.#chunkNames.push(chunkName);
    this.#loaded.push({ position, bytes });
  }

  /** Hands over the chunks that were there at the start, in order. */
  takeChunks(): Chunk[] {
    return this.#loaded.splice(0).sort((a, b) => a.position - b.position);
  }

  /** Hands over the last readable value of `writeRecord`. */
  takeRecord<T>(): T | undefined {
    for (const { bytes } of this.takeChunks().reverse()) {
      try {
        return cbor.decode(bytes) as T;
      } catch {
        // A crash has interrupted this write, so the previous record still exists.
      }
    }
    return undefined;
  }

  append(bytes: Uint8Array): void {
    if (!this.store.isEnabled) return;
    this.position += 1;
    // The random part keeps two programs on one storage from overwriting each other's chunks.
    const chunkName = `${this.position}-${Math.random().toString(36).slice(2)}`;
    this.#chunkNames.push(chunkName);
    this.store.enqueue((adapter) => adapter.save([ROOT_KEY, this.name, chunkName], bytes));
  }

  /** Writes a chunk that takes the place of all others. They stay if that write fails. */
  replace(bytes: Uint8Array): void {
    const superseded = this.#chunkNames.splice(0);
    this.append(bytes);
    this.store.enqueue(async (adapter) => {
      if (this.store.error) return;
      for (const chunkName of superseded) await adapter.remove([ROOT_KEY, this.name, chunkName]);
    });
  }

  writeRecord(record: object): void {
    // The encoder returns a part of a larger buffer, which IndexedDB would store whole.
    this.replace(new Uint8Array(cbor.encode(record)));
  }

  clear(): void {
    this.#chunkNames = [];
    this.#loaded = [];
    this.store.enqueue((adapter) => adapter.removeRange([ROOT_KEY, this.name]));
  }
}

export function concat(parts: Uint8Array[]): Uint8Array<ArrayBuffer> {
  const whole = new Uint8Array(parts.reduce((length, part) => length + part.length, 0));
  let offset = 0;
  for (const part of parts) {
    whole.set(part, offset);
    offset += part.length;
  }
  return whole;
}
