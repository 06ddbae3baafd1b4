// Asks before an action that cannot be undone.

import { tick } from 'svelte';

export interface Question {
  title: string;
  text?: string | undefined;
  /** The node's warnings about the action's effects. */
  warnings?: string[] | undefined;
  /** The label of the confirming button. */
  action: string;
  isDanger?: boolean | undefined;
}

class Confirmation {
  open = $state.raw<(Question & { answer: (isConfirmed: boolean) => void }) | null>(null);
}

export const confirmation = new Confirmation();

/** Resolves after the dialog has closed and returned the focus. */
export function confirm(question: Question): Promise<boolean> {
  confirmation.open?.answer(false);
  return new Promise((resolve) => {
    const answer = (isConfirmed: boolean) => {
      confirmation.open = null;
      void tick().then(() => resolve(isConfirmed));
    };
    confirmation.open = { ...question, answer };
  });
}
