// The state of a form that sends a request.

import { explain } from '../lib/api';
import { Declined } from '../lib/surprises';

export class Submission {
  isBusy = $state(false);
  problem = $state<string | null>(null);

  /** Does nothing while an earlier task runs, so that a double click sends one request. */
  async run(task: () => Promise<unknown>, describe = explain) {
    if (this.isBusy) return;
    this.isBusy = true;
    this.problem = null;
    try {
      await task();
    } catch (error) {
      if (!(error instanceof Declined)) this.problem = describe(error);
    }
    this.isBusy = false;
  }

  /** A form's `onsubmit`. */
  of(task: () => Promise<unknown>, describe = explain) {
    return (event: SubmitEvent) => {
      event.preventDefault();
      void this.run(task, describe);
    };
  }
}
