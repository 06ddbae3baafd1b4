// Changes a retention period or releases a hold, after the user has seen what that erases.

import type { EventSample, KeepBody, RetentionPreview } from '../lib/answers';
import { Problem, ask, confirmed } from '../lib/api';
import { confirm } from '../lib/confirm.svelte';
import { warningsOf } from '../lib/surprises';
import { t } from './texts';

const PATH = '/v1/retention';
/** The node reads every event for a preview. */
const PREVIEW_MS = 300_000;

interface Words {
  title: string;
  action: string;
  /** Precedes the effects. */
  note?: string;
}

function titlesOf({ count, examples }: EventSample): string[] {
  const titles = Object.values(examples).map((title) => title || t.retention.untitled);
  return count > titles.length ? [...titles, t.calendar.more(count - titles.length)] : titles;
}

function summaryOf({ erased, approvals, kept }: RetentionPreview): string[] {
  const sentences = [erased.count > 0 ? t.retention.erases(erased.count) : t.retention.erasesNothing];
  if (approvals.length > 0) sentences.push(t.retention.erasesApprovals(approvals.length));
  if (kept.expires_soon) sentences.push(t.retention.soon(kept.expires_soon.count));
  if (kept.private) sentences.push(t.retention.private(kept.private.count));
  return sentences;
}

/** Returns whether the user confirmed the change. If a colleague changes a rule meanwhile, the user is asked again, with the new effects. */
export async function changeRetention(change: Partial<KeepBody>, { title, action, note = '' }: Words): Promise<boolean> {
  for (let isAgain = false; ; isAgain = true) {
    const { body: plan } = await ask<RetentionPreview>('PUT', PATH, { ...change, dry_run: true }, {}, AbortSignal.timeout(PREVIEW_MS));
    const text = [isAgain ? t.retention.changed : note, ...summaryOf(plan)].join(' ').trim();
    const question = { title, text, items: titlesOf(plan.erased), warnings: warningsOf(plan), action, isDanger: plan.erased.count > 0 };
    if (!(await confirm(question))) return false;

    try {
      await ask('PUT', confirmed(PATH), change, { 'if-match': `"${plan.etag}"` });
      return true;
    } catch (error) {
      if (!(error instanceof Problem && error.isStale)) throw error;
    }
  }
}
