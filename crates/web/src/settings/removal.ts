// Removes a user, an office, an integration or a credential after a confirmation.

import { ask, type Warned } from '../lib/api';
import { confirm } from '../lib/confirm.svelte';
import { undoably } from '../lib/notices.svelte';
import { t } from '../lib/texts';

interface Options {
  text?: string | undefined;
  done?: string;
  /** Gets the node's answer. */
  removed?: (result: Warned) => void;
}

/** Returns whether it was removed. */
export async function confirmRemoval(name: string, path: string, { text = t.frame.isFinal, done = t.systems.removed(name), removed }: Options = {}): Promise<boolean> {
  if (!(await confirm({ title: t.systems.removing(name), text, action: t.systems.remove, isDanger: true }))) return false;
  // The focused button is about to disappear.
  document.querySelector('main')?.focus({ preventScroll: true });
  return undoably(() => ask<Warned>('DELETE', path).then(({ body }) => removed?.(body)), done);
}
