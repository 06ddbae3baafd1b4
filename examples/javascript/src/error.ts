// The module's only error type.

/**
 * - `revoked`: no office accepts its URL any more.
 * - `forbidden`: the URLs are of the wrong kind, or their user is no editor.
 * - `invalid`: the office refuses the draft as a whole. The message has the remedy.
 * - `needs-confirmation`: the draft ends or rewrites something that it does not name. Show the `effects`, and submit it with `confirm`.
 * - `replaced`: an erasure has replaced the draft's document, or its policy is gone. Its unsent values are in `Calendar.replacedDrafts`.
 * - `closed`: the draft or the calendar is no longer open.
 * - `storage-in-use`: another calendar uses the storage that was passed to `connect`.
 */
export type ErrorCode = 'revoked' | 'forbidden' | 'invalid' | 'needs-confirmation' | 'replaced' | 'closed' | 'storage-in-use';

/** A failure that a retry cannot fix. */
export class FastiError extends Error {
  override readonly name = 'FastiError';

  constructor(
    readonly code: ErrorCode,
    message: string,
    /** For `needs-confirmation`: one sentence for each effect. */
    readonly effects: string[] = [],
  ) {
    super(message);
  }
}
