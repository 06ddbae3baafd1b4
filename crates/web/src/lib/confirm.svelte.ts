// Asks before an action that cannot be undone.

import { tick, type Component } from 'svelte';
import type { Unseen } from '../policies/differences';

/** A warning, with one part or both. */
export interface Worded {
  /** In the user's language. */
  text?: string | undefined;
  /** The node's sentence, which has the names and dates. */
  english?: string | undefined;
}

export interface Question {
  title: string;
  text?: string | undefined;
  /** Terms to read first. The caller brings their view, which is not in the first load. */
  terms?: Unseen & { View: Component<Unseen> };
  /** The names of what the action affects. */
  items?: string[] | undefined;
  /** The node's warnings about the action's effects. */
  warnings?: Worded[] | undefined;
  /** The label of the confirming button. */
  action: string;
  isDanger?: boolean | undefined;
  /** Whether the dialog has a field for a reason, which `confirm` returns. */
  hasReason?: boolean | undefined;
}

class Confirmation {
  open = $state.raw<(Question & { answer: (isConfirmed: boolean) => void }) | null>(null);
  reason = $state('');
}

export const confirmation = new Confirmation();

/** Resolves after the dialog has closed and returned the focus. Null if the user declined. */
export function confirm(question: Question): Promise<{ reason: string | undefined } | null> {
  confirmation.open?.answer(false);
  confirmation.reason = '';
  return new Promise((resolve) => {
    const answer = (isConfirmed: boolean) => {
      confirmation.open = null;
      const reason = confirmation.reason.trim() || undefined;
      void tick().then(() => resolve(isConfirmed ? { reason } : null));
    };
    confirmation.open = { ...question, answer };
  });
}
