// Change notifications, and waiting for a condition with them.

export class Observable {
  readonly #listeners = new Set<() => void>();

  /** Calls the listener after each change of this object's properties. Returns the function that unsubscribes it. */
  readonly subscribe = (listener: () => void): (() => void) => {
    this.#listeners.add(listener);
    return () => void this.#listeners.delete(listener);
  };

  protected notify(): void {
    for (const listener of [...this.#listeners]) {
      try {
        listener();
      } catch (error) {
        // The app's error is reported as uncaught, but must not interrupt a sync or a save.
        queueMicrotask(() => {
          throw error;
        });
      }
    }
  }
}

interface Limits {
  timeoutMs?: number;
  signal?: AbortSignal;
}

/** Resolves to `true` once the condition holds, or to `false` after the timeout. Rejects with the reason of an abort. */
export function until(source: Observable, condition: () => boolean, { timeoutMs, signal }: Limits = {}): Promise<boolean> {
  return new Promise((resolve, reject) => {
    const timer = timeoutMs === undefined ? undefined : setTimeout(() => finish(() => resolve(false)), timeoutMs);
    const unsubscribe = source.subscribe(check);
    signal?.addEventListener('abort', check);
    check();

    function check(): void {
      if (signal?.aborted) finish(() => reject(signal.reason));
      else if (condition()) finish(() => resolve(true));
    }

    function finish(settle: () => void): void {
      clearTimeout(timer);
      unsubscribe();
      signal?.removeEventListener('abort', check);
      settle();
    }
  });
}

const RETRY_MS_MIN = 250;
const RETRY_MS_MAX = 5000;

/** The delay after a number of failures in a row. It is partly random, so that clients do not return to an office all at once. */
export function retryDelayMs(failures: number): number {
  const longest = Math.min(RETRY_MS_MIN * 2 ** failures, RETRY_MS_MAX);
  return longest * (0.5 + Math.random() / 2);
}
