// Sends publications and decisions, and reports their results.

import { Problem, ask, inTurn, segment } from '../lib/api';
import { notices, type Notice } from '../lib/notices.svelte';
import { t } from '../lib/texts';
import type { JsonObject, Policy } from '../lib/types';

export const pathOf = ({ uid }: { uid: string }): string => `/v1/policies/${segment(uid)}`;
export const ifMatch = ({ etag }: { etag: string }) => ({ 'if-match': `"${etag}"` });
export const isStale = (error: unknown): boolean => error instanceof Problem && error.isStale;

export interface Written {
  uid: string;
  etag: string;
  warnings?: string[];
}

const warnings: Notice[] = [];

/** Shows a warning until it is dismissed or the next publication succeeds. */
export function warn(text: string) {
  const warning = { text, isReminder: true };
  warnings.push(warning);
  notices.show(warning);
}

/** Posts a request, and shows the node's warnings. */
export async function send(path: string, request: object = {}, headers: Record<string, string> = {}) {
  const { body } = await ask<Written>('POST', path, request, headers);
  if (path === '/v1/publish') for (const warning of warnings.splice(0)) notices.dismiss(warning);
  showWarnings(body.warnings);
  return body;
}

export function showWarnings(texts: string[] = []) {
  // The page already says that a change is pending, and advice about payload fields is for programs.
  for (const text of texts.filter((text) => !/fasti:|^this change to .* is pending/.test(text))) {
    warn(text.charAt(0).toUpperCase() + text.slice(1));
  }
}

/** Fails if the policy has changed since this version. */
export const update = (policy: Policy, fields: JsonObject, type = 'policy_update') =>
  send('/v1/publish', { type, payload: { ...fields, policy_id: policy.policy } }, ifMatch(policy));

/** Returns whether the action succeeded. */
export async function attempt(action: () => Promise<unknown>, done: string): Promise<boolean> {
  try {
    await inTurn(action);
    notices.tell(done);
    return true;
  } catch (error) {
    notices.fail(isStale(error) ? t.policies.stale : error);
    return false;
  }
}
