// Asks the user about the effects for which the node refuses a write, and shows the warnings of one that has succeeded.

import { ask, type Answer, type Warned } from './api';
import { confirm, type Worded } from './confirm.svelte';
import { notices } from './notices.svelte';
import { t } from './texts';
import { withReadableDays } from './time';

/** `expected` has the codes of the warnings that say nothing new about this write. */
type Request = [method: string, path: string, body?: object, headers?: Record<string, string>, expected?: string[] | undefined];

/** The page shows the other warnings about an ordinary event by itself. */
const REMINDED = ['conflict', 'not_delivered', 'stays_private'];

/** The user canceled a write instead of confirming its effects. */
export class Declined extends Error {
  constructor() {
    super(t.review.declined);
  }
}

/** Whether an event is a policy or is derived from one. A write to any other event has no effects. */
export const affectsPolicy = (uid: string): boolean => /^(policy|fasti-part)-/.test(uid);

/** The page itself shows that a change is pending, and the result of a merge. */
const SHOWN_BY_PAGE = ['pending', 'merged'];

/** The node's texts as sentences, with days in the reader's format. */
export const readable = (warnings: string[]): string[] =>
  warnings.map((text) => withReadableDays(text).replaceAll(' -> ', ' → ')).map((text) => text.charAt(0).toUpperCase() + text.slice(1));

/** Words one of the node's warnings by its code. */
export function worded(sentence: string, code = ''): Worded {
  // The node's sentence names commands.
  if (code === 'four_eyes') return { text: t.review.limitsApprovers(t.needs.read) };
  return { text: t.effects[code], english: readable([sentence])[0] };
}

/** The warnings of some kinds. */
export function warningsOf({ warnings = [], warning_codes: codes = [] }: Warned, isWanted: (code: string) => boolean = () => true): Worded[] {
  const isShown = (code = '') => !SHOWN_BY_PAGE.includes(code) && isWanted(code);
  return warnings.flatMap((sentence, index) => (isShown(codes[index]) ? [worded(sentence, codes[index])] : []));
}

/** Throws `Declined` unless the user accepts the effects. */
export async function confirmEffects(warnings: Worded[]): Promise<void> {
  const answer = await confirm({ title: t.review.surprising, warnings, action: t.review.saveAnyway });
  if (!answer) throw new Declined();
}

function remind(warnings: Worded[]) {
  for (const { text, english } of warnings) notices.show({ text: [text, english].filter(Boolean).join(' '), isReminder: true });
}

/** Writes to a policy, and shows the warnings. */
export async function writePolicy<T>(...[method, path, body, headers, expected = []]: Request): Promise<Answer<T>> {
  const answer = await ask<T & Warned>(method, path, body, headers);
  remindOfAll(answer.body, expected);
  return answer;
}

/** Says what became of the conflicts that a write touched, and which removed guests are not told. */
function remindOf(written: Warned) {
  remind(warningsOf(written, (code) => REMINDED.includes(code)));
}

/** Shows every warning of a write, except those with the codes that the caller handles. */
export function remindOfAll(written: Warned, handled: string[] = []) {
  remind(warningsOf(written, (code) => !handled.includes(code)));
}

/** Writes to an ordinary event. */
export async function writeAndWarn<T>(...[method, path, body, headers]: Request): Promise<Answer<T>> {
  const answer = await ask<T & Warned>(method, path, body, headers);
  remindOf(answer.body);
  return answer;
}
