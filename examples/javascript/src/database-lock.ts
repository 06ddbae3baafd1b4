// Keeps the tabs of a browser apart without Web Locks.
//
// IndexedDB deletes a database only when all connections to it have closed, as they do with their tab. The tab that creates
// the database therefore holds a lock for as long as it keeps its connection.

import type { Release } from './storage-lock.js';

/** Waits for the lock. It locks nothing where IndexedDB is missing or forbidden. */
export async function lockDatabase(name: string): Promise<Release> {
  try {
    for (;;) {
      const database = await createAnew(name);
      if (database) return () => database.close();
    }
  } catch {
    return () => {};
  }
}

/** Returns nothing if another tab created the database between its deletion and its opening here. */
function createAnew(name: string): Promise<IDBDatabase | undefined> {
  return new Promise((resolve, reject) => {
    const deletion = indexedDB.deleteDatabase(name);
    deletion.onerror = () => reject(deletion.error);

    const opening = indexedDB.open(name);
    let isCreator = false;
    opening.onupgradeneeded = () => (isCreator = true);
    opening.onerror = () => reject(opening.error);
    opening.onsuccess = () => {
      if (!isCreator) opening.result.close();
      resolve(isCreator ? opening.result : undefined);
    };
  });
}
