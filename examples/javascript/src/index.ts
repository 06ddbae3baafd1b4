// A client of a Fasti network's Automerge document.
//
// Every *office* of a network serves the same *document*, which has the adopted policies. A *calendar* keeps a read-only *copy* of
// it. A *draft* is an edited clone of that copy, which an office writes to the network's log when the app submits it. An erasure
// *replaces* the document with one that has a new URL and no common history. So do some changes of membership.
//
// | File | Job |
// |---|---|
// | calendar.ts | The entry point, which owns the copy and the drafts |
// | replica.ts | Syncs the copy with the offices, through connection.ts |
// | succession.ts | Decides which of the offices' documents is the current one |
// | draft.ts | A draft's life cycle, with editing.ts for its changes and delivery.ts for its submits |
// | long-strings.ts | Decides whether a draft stores a long string whole or as a text |
// | outcomes.ts | Follows a draft's pending values until they are approved or rejected |
// | moving.ts | Finds a new base for a draft whose base no office has |
// | replaced-draft.ts | The values that need their user's confirmation, some of which lost-values.ts finds |

export { type Calendar, type ConnectOptions, connect } from './calendar.js';
export type { Outcome, Submitted } from './delivery.js';
export type { Draft, DraftState } from './draft.js';
export { type ErrorCode, FastiError } from './error.js';
export { LargeInteger } from './large-integer.js';
export type { Conflict, Edit, EditableDocument, EditablePolicy, Json, NetworkDocument, Policies, Policy, Terms } from './model.js';
export type { ReplacedDraft } from './replaced-draft.js';
export type { Divergence, Office, OfficeState } from './replica.js';
export { termsOn } from './terms.js';
export type { TextBinding } from './text-binding.js';
