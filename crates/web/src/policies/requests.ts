// Sends saves and decisions, and reports their results.

import { Problem, inTurn, segment } from '../lib/api';
import { notices, type Notice } from '../lib/notices.svelte';
import { Declined, writePolicy } from '../lib/surprises';
import { t } from '../lib/texts';
import type { JsonObject, Policy } from '../lib/types';

export const pathOf = ({ uid }: { uid: string }): string => `/v1/policies/${segment(uid)}`;
/** An approval leaves the ETag as it is, so only the revision shows a colleague's decision. */
export const ifMatch = ({ revision, etag }: Policy) => ({ 'if-match': `"${revision ?? etag}"` });
export const isStale = (error: unknown): boolean => error instanceof Problem && error.isStale;

export interface Written {
  uid: string;
  etag: string;
  pending?: boolean;
}

const warnings: Notice[] = [];

/** Shows a warning until it is dismissed or the next save succeeds. */
export function warn(text: string) {
  const warning = { text, isReminder: true };
  warnings.push(warning);
  notices.show(warning);
}

export interface Edits {
  /** The fields of a payload. */
  terms?: JsonObject;
  /** A merge patch for the policy's event. */
  patch?: JsonObject;
}

interface Save extends Edits {
  type?: 'policy_start' | 'policy_cancel';
  then?: 'propose' | 'send_back' | undefined;
  reason?: string | undefined;
}

async function sendSave(uid: string, save: Save, condition: Record<string, string>) {
  await writePolicy('POST', `${pathOf({ uid })}/save`, save, condition);
  for (const warning of warnings.splice(0)) notices.dismiss(warning);
}

/** The node takes all steps of a save, or none. It fails if the policy has changed since it was seen. */
export const savePolicy = (seen: Policy, save: Save) => sendSave(seen.uid, save, ifMatch(seen));

/** Fails if the ID is taken. */
export const createPolicy = (id: string, save: Save) => sendSave(id, save, { 'if-none-match': '*' });

/** Returns whether the action succeeded. */
export async function attempt(action: () => Promise<unknown>, done: string): Promise<boolean> {
  try {
    await inTurn(action);
    notices.tell(done);
    return true;
  } catch (error) {
    if (!(error instanceof Declined)) notices.fail(isStale(error) ? t.policies.stale : error);
    return false;
  }
}
