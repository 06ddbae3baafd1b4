// Asks the user about the effects for which the node refuses a write, and shows the warnings of one that has succeeded.

import { ask, type Answer } from './api';
import { confirm } from './confirm.svelte';
import { notices } from './notices.svelte';
import { t } from './texts';
import { withReadableDays } from './time';

/** `expected` has the codes of the warnings that say nothing new about this write. */
type Request = [method: string, path: string, body?: object, headers?: Record<string, string>, expected?: string[] | undefined];

/** The warnings of a write, and the code of each. */
export interface Warned {
  warnings?: string[];
  warning_codes?: string[];
}

/** The page shows the other warnings about an ordinary event by itself. */
const REMINDED = ['conflict', 'not_delivered'];

/** The user canceled a write instead of confirming its effects. */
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

/** Without the advice on payload fields and commands, which is for programs. */
export const readable = (warnings: string[]): string[] =>
  warnings
    .map((text) => withReadableDays(text).replace(/ \(fasti:\w+\)|; [^;]*(fasti:|`fasti |publish policy_)[^;]*$/g, '').replaceAll(' -> ', ' → '))
    .map((text) => text.replace(JARGON, (phrase, article?: string) => (article ? `${article} suspension` : (PLAIN[phrase] ?? phrase))))
    .map((text) => text.charAt(0).toUpperCase() + text.slice(1));

/** The readable warnings of some kinds. It omits those about payload fields, and that a change is pending, which the page says. */
export function warningsOf({ warnings = [], warning_codes: codes = [] }: Warned, isWanted: (code: string) => boolean = () => true): string[] {
  const wanted = warnings.filter((_, index) => codes[index] !== 'pending' && isWanted(codes[index] ?? ''));
  return readable(wanted).filter((text) => !text.includes('fasti:'));
}

let isLeavingRoom = false;

/** Runs a write whose next request ends its collisions, as when a meeting gets another time and then another room. */
export async function leavingRoom<T>(write: () => Promise<T>): Promise<T> {
  isLeavingRoom = true;
  try {
    return await write();
  } finally {
    isLeavingRoom = false;
  }
}

/** Throws `Declined` unless the user accepts the effects. */
export async function confirmEffects(effects: string[], codes: string[] = []): Promise<void> {
  const lasting = effects.filter((_, index) => !isLeavingRoom || codes[index] !== 'room_taken');
  if (isLeavingRoom && lasting.length === 0) return;

  const answer = await confirm({ title: t.review.surprising, warnings: readable(lasting), action: t.review.saveAnyway });
  if (!answer) throw new Declined();
}

function remind(texts: string[]) {
  for (const text of texts) notices.show({ text, isReminder: true });
}

/** Writes to a policy, and shows the warnings. */
export async function writePolicy<T>(...[method, path, body, headers, expected = []]: Request): Promise<Answer<T>> {
  const answer = await ask<T & Warned>(method, path, body, headers);
  remind(warningsOf(answer.body, (code) => !expected.includes(code)));
  return answer;
}

/** Says what became of the conflicts that a write touched, and which removed guests are not told. */
export function remindOf(written: Warned) {
  remind(warningsOf(written, (code) => REMINDED.includes(code)));
}

/** Writes to an ordinary event. */
export async function writeAndWarn<T>(...[method, path, body, headers]: Request): Promise<Answer<T>> {
  const answer = await ask<T & Warned>(method, path, body, headers);
  remindOf(answer.body);
  return answer;
}
