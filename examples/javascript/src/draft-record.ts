// The stored form of a draft: one record, and a log of its changes.

import type { Heads } from '@automerge/automerge';
import { generateAutomergeUrl } from '@automerge/automerge-repo/slim';
import type { Copy } from './copy.js';
import type { Outcome } from './delivery.js';
import type { Unsent } from './moving.js';
import { writable } from './reading.js';
import type { Log, Store } from './storage.js';

const RECORD_PREFIX = 'draft-';
const CHANGES_PREFIX = 'changes-';

/** A policy ID, and the keys of a value within that policy. */
export type Path = string[];

/** The last change of a value. */
export interface Touch {
  path: Path;
  /** Unix time in seconds. */
  time: number;
}

export interface OpenRecord {
  kind: 'open';
  /** The secret by which offices recognize the draft. */
  name: string;
  /** When it began, in milliseconds since 1970. */
  created: number;
  /** The URL, heads and checkpoint of the copy that it was cloned from. */
  document: string;
  base: Heads;
  checkpoint: number;
  /** The values that were edited after the last submit, or that an office did not apply. */
  edited: Path[];
  /** When each value was last edited, so that it keeps its time on another base. */
  touches?: Touch[];
  /** The submit that no office has answered yet. */
  submission?: Submission;
  /** Whether an office has answered an earlier one. */
  wasAnswered: boolean;
  /** By office address, the heads with which it was sent there. That office may have written them. */
  sent: Record<string, Heads>;
  /** The latest outcome of each value of the last submit, and of earlier values that were still pending then. */
  outcomes: Outcome[];
  /** The submitted values of the policies that have a pending outcome. */
  proposed: Path[];
  /** The last submit that can be repeated as a check. */
  repeatable?: RepeatableSubmit;
  /** The values of a replaced draft that had no place in this one. The result of each submit names them. */
  dropped: Outcome[];
}

export interface RepeatableSubmit {
  /** The address of the office that wrote it. Another office may lack its entries, and would write it again. */
  office: string;
  changeCount: number;
}

export interface Submission {
  /** It has this many of the draft's first changes. */
  changeCount: number;
  paths: Path[];
  reason?: string;
  /** It covers only these changes, so a later submit needs its own. */
  confirm?: boolean;
}

/** All that is kept of a draft after an erasure, or of lost changes. It has none of the old document's other values. */
export interface ReplacedRecord extends Unsent {
  kind: 'replaced';
  name: string;
  created: number;
  reason?: string;
  /** The log entries that had the values, if the offices have lost them. */
  lostEntries?: string[];
}

export type DraftRecord = OpenRecord | ReplacedRecord;

export function newName(): string {
  return generateAutomergeUrl().replace('automerge:', '');
}

export function newRecord(copy: Copy, base: Heads): OpenRecord {
  const name = newName();
  const origin = { document: copy.url, base, checkpoint: copy.checkpoint };
  return { kind: 'open', name, created: Date.now(), ...origin, edited: [], wasAnswered: false, sent: {}, outcomes: [], proposed: [], dropped: [] };
}

/** The stored records, oldest first. */
export function loadRecords(store: Store): DraftRecord[] {
  const records = store.namesAfter(RECORD_PREFIX).flatMap((name) => recordLog(store, name).takeRecord<DraftRecord>() ?? []);
  return records.sort((a, b) => a.created - b.created);
}

export function saveRecord(store: Store, record: DraftRecord): void {
  recordLog(store, record.name).writeRecord(record.kind === 'replaced' ? writable(record) : record);
}

export function changeLog(store: Store, name: string): Log {
  return store.log(CHANGES_PREFIX + name);
}

export function deleteDraft(store: Store, name: string): void {
  changeLog(store, name).clear();
  recordLog(store, name).clear();
}

/** Adds paths to a list in which none lies within another. */
export function withPaths(paths: Path[], added: Path[]): Path[] {
  let result = paths;
  for (const path of added) {
    if (result.some((outer) => contains(outer, path))) continue;
    result = [...result.filter((inner) => !contains(path, inner)), path];
  }
  return result;
}

/** Notes a change of some values. Returns the same list if it has that time already. */
export function withTouches(touches: Touch[], paths: Path[], time: number): Touch[] {
  let result = touches;
  for (const path of paths) {
    if (result.some((outer) => outer.time === time && contains(outer.path, path))) continue;
    result = [...result.filter((inner) => !contains(path, inner.path)), { path, time }];
  }
  return result;
}

/** When a value, one of its members or an object around it was last changed. */
export function timeOf(touches: Touch[], path: Path): number | undefined {
  const related = touches.filter((touch) => contains(touch.path, path) || contains(path, touch.path));
  return related.length > 0 ? Math.max(...related.map(({ time }) => time)) : undefined;
}

function contains(outer: Path, inner: Path): boolean {
  return outer.every((key, index) => key === inner[index]);
}

function recordLog(store: Store, name: string): Log {
  return store.log(RECORD_PREFIX + name);
}
