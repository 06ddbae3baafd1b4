// Answers of the node that are kept: for the next visit, and for when there is no connection. In memory those of this
// visit, so that whoever goes on to the next week and back waits for neither; in the browser's store for a week.

const WEEK_MS = 7 * 86_400_000;
const MOST = 40;
/** Not while somebody waits for the page. */
const PURGE_MS = 20_000;

/** How long stored answers wait for the node to say who is signed in. After that, the connection counts as lost. */
const CHECK_MS = 1500;

const now = new Map<string, string>();

/** False while nobody is signed in, so that a late answer is not kept. */
let isAllowed = true;
let checked: Promise<unknown> = Promise.resolve();

export const allowKeeping = (allows: boolean) => void (isAllowed = allows);

/** Shows no stored answer before the session's check, because access may have ended since the last visit. */
export function withholdUntil(check: Promise<unknown>) {
  checked = Promise.race([check.catch(() => {}), new Promise((done) => setTimeout(done, CHECK_MS))]);
}

interface Row {
  text: string;
  at: number;
}

let store: Promise<IDBDatabase | null> | undefined;

/** Browsers may forbid it: then nothing is kept. */
const open = () =>
  (store ??= new Promise((resolve) => {
    try {
      const asked = indexedDB.open('fasti', 1);
      asked.onupgradeneeded = () => asked.result.createObjectStore('answers').createIndex('at', 'at');
      asked.onsuccess = () => {
        setTimeout(() => purge(asked.result), PURGE_MS);
        resolve(asked.result);
      };
      asked.onerror = () => resolve(null);
    } catch {
      resolve(null);
    }
  }));

const answers = (db: IDBDatabase, mode: IDBTransactionMode) => db.transaction('answers', mode).objectStore('answers');

/** Goes by the index alone: reading all answers would take long. */
function purge(db: IDBDatabase) {
  const store = answers(db, 'readwrite');
  const old = store.index('at').openKeyCursor(IDBKeyRange.upperBound(Date.now() - WEEK_MS));
  old.onsuccess = () => {
    if (!old.result) return;
    store.delete(old.result.primaryKey);
    old.result.continue();
  };
}

/** Of this visit. */
export const atHand = (path: string): string | undefined => now.get(path);

/** Of an earlier one. */
export async function kept(path: string): Promise<string | undefined> {
  const [db] = await Promise.all([open(), checked]);
  if (!db || !isAllowed) return undefined;
  return new Promise((resolve) => {
    const asked = answers(db, 'readonly').get(path) as IDBRequest<Row | undefined>;
    asked.onsuccess = () => resolve(asked.result?.text);
    asked.onerror = () => resolve(undefined);
  });
}

export function keep(path: string, text: string) {
  if (!isAllowed) return;
  const isKept = now.get(path) === text;
  now.delete(path);
  now.set(path, text);
  if (now.size > MOST) now.delete(now.keys().next().value!);
  if (isKept) return;
  void open().then((db) => {
    // A full store is no reason to show nothing.
    try {
      if (db) answers(db, 'readwrite').put({ text, at: Date.now() } satisfies Row, path);
    } catch {}
  });
}

/** Whoever logs out leaves nothing behind. */
export async function forgetAll() {
  now.clear();
  const db = await open();
  if (!db) return;
  const { transaction } = answers(db, 'readwrite').clear();
  await new Promise((done) => (transaction!.oncomplete = transaction!.onabort = done));
}
