// Lets one calendar at a time use a storage.
//
// A calendar reads its storage once, and then writes from memory. Two would overwrite each other's records of a draft.

import type { StorageAdapterInterface } from '@automerge/automerge-repo/slim';
import { lockDatabase } from './database-lock.js';
import { tryLockDirectory } from './directory-lock.js';
import { FastiError } from './error.js';

const ID_KEY = ['lock', 'fasti'];
/** After a reload, the previous page can hold its lock for a moment. */
const WAIT_MS = 2000;
const POLL_MS = 20;

export type Release = () => void;

/** The locks of this program, where there are no Web Locks. */
const held = new Set<string>();

/** Throws `storage-in-use` if another calendar keeps the storage. */
export async function lockStorage(adapter: StorageAdapterInterface): Promise<Release> {
  // Two calendars that start on an empty storage must agree on its ID.
  const releaseIds = await acquire('fasti-storage-ids');
  const id = await storageId(adapter).finally(releaseIds);

  const timeout = AbortSignal.timeout(WAIT_MS);
  const releases: Release[] = [];
  const releaseAll = () => releases.forEach((release) => release());
  try {
    releases.push(await acquire(`fasti-storage-${id}`, timeout));
    releases.push(await poll(() => tryLockDirectory(adapter), timeout));
    return releaseAll;
  } catch (error) {
    releaseAll();
    if (!timeout.aborted) throw error;
    throw new FastiError('storage-in-use', 'another calendar uses this storage, for example in another tab or process; close that one first');
  }
}

/** Adapters do not tell where they store, so the storage itself holds the name of its lock. */
async function storageId(adapter: StorageAdapterInterface): Promise<string> {
  const stored = await adapter.load(ID_KEY);
  if (stored) return new TextDecoder().decode(stored);

  const id = Math.random().toString(36).slice(2);
  // A calendar works without a writable storage, and reports that at its own first write.
  await adapter.save(ID_KEY, new TextEncoder().encode(id)).catch(() => {});
  return id;
}

function acquire(name: string, signal?: AbortSignal): Promise<Release> {
  const locks = globalThis.navigator?.locks;
  if (!locks) return acquireWithoutWebLocks(name, signal);

  // A Web Lock is held until its callback's promise resolves.
  return new Promise((resolve, reject) => {
    locks.request(name, { signal }, () => new Promise<void>((release) => resolve(release))).catch(reject);
  });
}

/** A page that is neither HTTPS nor localhost has no Web Locks. */
async function acquireWithoutWebLocks(name: string, signal?: AbortSignal): Promise<Release> {
  // A request for a database cannot be canceled. The program's own lock keeps its retries from queuing more of them.
  const releaseInProgram = await poll(() => tryLockInProgram(name), signal);

  return new Promise((resolve, reject) => {
    signal?.addEventListener('abort', () => reject(signal.reason));
    void lockDatabase(name).then((releaseDatabase) => {
      const release = () => {
        releaseDatabase();
        releaseInProgram();
      };
      if (!signal?.aborted) return resolve(release);
      release();
      reject(signal.reason);
    });
  });
}

async function poll(tryLock: () => Release | undefined, signal?: AbortSignal): Promise<Release> {
  for (;;) {
    const release = tryLock();
    if (release) return release;
    signal?.throwIfAborted();
    await new Promise((resolve) => setTimeout(resolve, POLL_MS));
  }
}

function tryLockInProgram(name: string): Release | undefined {
  if (held.has(name)) return undefined;
  held.add(name);
  return () => void held.delete(name);
}
