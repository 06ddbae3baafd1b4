// Sends publications and decisions, and reports their results.

import { Problem, ask, inTurn, segment } from '../lib/api';
import { notices, type Notice } from '../lib/notices.svelte';
import { Declined, writePolicy } from '../lib/surprises';
import { t } from '../lib/texts';
import type { JsonObject, Policy } from '../lib/types';

export const pathOf = ({ uid }: { uid: string }): string => `/v1/policies/${segment(uid)}`;
export const ifMatch = ({ etag }: { etag: string }) => ({ 'if-match': `"${etag}"` });
export const isStale = (error: unknown): boolean => error instanceof Problem && error.isStale;

export interface Written {
  uid: string;
  etag: string;
  pending?: boolean;
}

const warnings: Notice[] = [];

/** Shows a warning until it is dismissed or the next publication succeeds. */
export function warn(text: string) {
  const warning = { text, isReminder: true };
  warnings.push(warning);
  notices.show(warning);
}

/** Posts a request whose warnings the user has seen. */
export const send = async <T = Written>(path: string, request: object = {}, headers: Record<string, string> = {}) => (await ask<T>('POST', path, request, headers)).body;

/** Publishes, unless the user declines an effect. */
export async function publish(request: object, headers: Record<string, string>, expected?: string[]) {
  const { body } = await writePolicy<Written>('POST', '/v1/publish', request, headers, expected);
  for (const warning of warnings.splice(0)) notices.dismiss(warning);
  return body;
}

/** Fails if the policy has changed since this version. */
export const update = (policy: Policy, fields: JsonObject, type = 'policy_update', reason?: string, expected?: string[]) =>
  publish({ type, reason, payload: { ...fields, policy_id: policy.policy } }, ifMatch(policy), expected);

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
