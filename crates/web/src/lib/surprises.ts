// Tries a write that can change a policy as a dry run first, and asks the user if the node warns of its effects.

import { ask, type Answer } from './api';
import { confirm } from './confirm.svelte';
import { notices } from './notices.svelte';
import { t } from './texts';
import { withReadableDays } from './time';

/** `expected` matches the warnings that say nothing new about this write. */
type Request = [method: string, path: string, body?: object, headers?: Record<string, string>, expected?: RegExp | undefined];

/** The user canceled a write after its warnings. */
export class Declined extends Error {
  constructor() {
    super(t.review.declined);
  }
}

/** Whether an event is a policy or is derived from one. A write to any other event has no effects. */
export const affectsPolicy = (uid: string): boolean => /^(policy|fasti-part)-/.test(uid);

/** The web UI's words for those of the command line. Quoted names are the users' own, so they match first and stay. */
const JARGON = /"(?:[^"\\]|\\.)*"|\b(a|the) stay\b|deadlines are never dated|sign-off request original|back, approve it again/g;
const PLAIN: Record<string, string> = {
  'deadlines are never dated': 'a deadline has one date for all periods',
  'sign-off request original': 'first sign-off',
  // The web UI offers no approval of a superseded policy.
  'back, approve it again': 'back, approve it again on the command line',
};

/** Without the advice on payload fields and commands, which is for programs. The page itself says that a change is pending, and that sign-offs stay. */
export const readable = (warnings: string[]): string[] =>
  warnings
    .map((text) => withReadableDays(text).replace(/ \(fasti:\w+\)|; [^;]*(fasti:|`fasti |publish policy_)[^;]*$/g, '').replaceAll(' -> ', ' → '))
    .map((text) => text.replace(JARGON, (phrase, article?: string) => (article ? `${article} suspension` : (PLAIN[phrase] ?? phrase))))
    .filter((text) => !/fasti:|^this change to .* is pending|^no new sign-off was requested/.test(text))
    .map((text) => text.charAt(0).toUpperCase() + text.slice(1));

/** The warnings that a write would have. */
export async function surprisesOf(...[method, path, body = {}, headers, expected]: Request): Promise<string[]> {
  const { warnings = [] } = (await ask<{ warnings?: string[] }>(method, `${path}${path.includes('?') ? '&' : '?'}dry_run=true`, body, headers)).body;
  return readable(warnings.filter((text) => !expected?.test(text)));
}

/** Throws `Declined` unless the user accepts the warnings, if there are any. */
export async function confirmSurprises(...request: Request) {
  const warnings = await surprisesOf(...request);
  if (warnings.length > 0 && !(await confirm({ title: t.review.surprising, warnings, action: t.review.saveAnyway }))) throw new Declined();
}

export async function writeChecked<T>(...request: Request): Promise<Answer<T>> {
  await confirmSurprises(...request);
  const [method, path, body, headers] = request;
  return ask<T>(method, path, body, headers);
}

/** Says what became of the conflicts that a write touched, and which removed guests are not told. The page shows the rest. */
export function remindOf(warnings: string[] = []) {
  for (const text of readable(warnings)) if (/ conflict in "|^These removed guests /.test(text)) notices.show({ text, isReminder: true });
}

/** Writes without a dry run. */
export async function writeAndWarn<T>(...[method, path, body, headers]: Request): Promise<Answer<T>> {
  const answer = await ask<T & { warnings?: string[] }>(method, path, body, headers);
  remindOf(answer.body.warnings);
  return answer;
}
