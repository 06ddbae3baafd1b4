// Locks the directory of a `NodeFSStorageAdapter` against other processes. In Node.js, a Web Lock binds only its own process.
//
// Node.js offers the operating system's file locks only through SQLite. Unlike a marker file, such a lock ends with a crashed process.

import type { StorageAdapterInterface } from '@automerge/automerge-repo/slim';

const FILE_NAME = 'fasti.lock';
const SQLITE_BUSY = 5;

interface Database {
  exec(sql: string): void;
  close(): void;
}

interface NodeGlobals {
  process?: { getBuiltinModule?(name: 'node:sqlite'): { DatabaseSync: new (path: string) => Database } | undefined };
}

/** Returns the function that releases the lock, or nothing while another process has it. Other adapters have nothing to lock. */
export function tryLockDirectory(adapter: StorageAdapterInterface): (() => void) | undefined {
  const { baseDirectory } = adapter as { baseDirectory?: unknown };
  if (typeof baseDirectory !== 'string') return () => {};
  // A bundler would try to resolve an import.
  const sqlite = (globalThis as NodeGlobals).process?.getBuiltinModule?.('node:sqlite');
  if (!sqlite) return () => {};

  let database: Database | undefined;
  const release = () => database?.close();
  try {
    database = new sqlite.DatabaseSync(`${baseDirectory}/${FILE_NAME}`);
    database.exec('PRAGMA journal_mode = MEMORY; BEGIN EXCLUSIVE');
    return release;
  } catch (error) {
    release();
    const isTaken = (error as { errcode?: number }).errcode === SQLITE_BUSY;
    // A calendar works without a writable storage, and reports that at its own first write.
    return isTaken ? undefined : () => {};
  }
}
