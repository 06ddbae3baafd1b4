//! The *kinds* of statements: the numbers by which an entry's header says what its body contains.
//!
//! A node can read the kind even if the body is erased or comes from a later release, so the rules that must hold without a
//! body are functions of the kind. Each constant is named after its variant of [`Statement`](super::Statement), or of the enum
//! inside that variant. The numbers are part of the protocol, and are never reused.

use fasti_base::level::{Feature, TIMELINES};

use super::{KEY_REPLACEMENT, MEMBER_EDITS};
use crate::bodies::approval::REJECTIONS;
use crate::bodies::receipts::{RECEIPTS, SIGN_OFFS};
use crate::bodies::resource::RETIREMENT;
use crate::bodies::retention::cleanup::{PERSON_ERASURE, PRIVATE_EXPIRY};
use crate::bodies::revocations::REVOCATIONS;

pub(super) const FOUND: u16 = 0;
pub(super) const INVITE: u16 = 1;
pub(super) const ADMIT: u16 = 2;
/// The kind of [`EventEdit`](super::EventEdit), which most entries have.
pub const EDIT: u16 = 3;
pub(super) const REMOVE: u16 = 4;
pub(super) const SUCCEED: u16 = 5;
pub(super) const DEFINE: u16 = 6;
pub(super) const DESCRIBE: u16 = 7;
pub(super) const BOOK: u16 = 8;
pub(super) const GRANT: u16 = 9;
pub(super) const ASSIGN: u16 = 10;
pub(super) const PROPOSE: u16 = 11;
pub(super) const APPROVE: u16 = 12;
pub(super) const WITHDRAW: u16 = 13;
pub(super) const REVIEW: u16 = 14;
/// The kind of [`Erase`](super::Erase).
pub const ERASE: u16 = 15;
pub(super) const KEEP: u16 = 16;
/// The kind of [`FourEyes`](crate::bodies::approval::FourEyes).
pub const FOUR_EYES: u16 = 17;
/// Raises the feature level. It is the first kind that Fasti 0.1 does not know.
pub(crate) const ACTIVATE: u16 = 18;
pub(super) const EXPIRE: u16 = 19;
pub(super) const ERASE_PERSON: u16 = 20;
pub(super) const PERSON_ERASED: u16 = 21;
pub(super) const REJECT: u16 = 22;
pub(super) const RETRACT: u16 = 23;
/// The kind of [`Receipt`](crate::bodies::receipts::Receipt).
pub const RECEIPT: u16 = 24;
/// The kind of [`SignOff`](crate::bodies::receipts::SignOff).
pub const SIGN_OFF: u16 = 25;
pub(crate) const AMEND: u16 = 26;
pub(super) const SIGN_OFF_REQUESTS: u16 = 27;
pub(super) const RETRACT_SIGN_OFF: u16 = 28;
pub(super) const SETTING: u16 = 29;
pub(crate) const REPLACE: u16 = 30;
pub(super) const REVOKE_ACCESS: u16 = 31;
pub(super) const RETIRE: u16 = 32;

/// The kinds that book a resource and grant a request.
pub const BOOKING_KINDS: [u16; 2] = [BOOK, GRANT];

/// The newest kind that this version knows.
pub(crate) const NEWEST: u16 = RETIRE;

/// The feature of each kind above [`ACTIVATE`]. Until its level is active, the replica refuses to write the kind and
/// defers entries that have it.
pub(crate) const GATED_KINDS: &[(u16, Feature)] = &[
    (EXPIRE, PRIVATE_EXPIRY),
    (ERASE_PERSON, PERSON_ERASURE),
    (PERSON_ERASED, PERSON_ERASURE),
    (REJECT, REJECTIONS),
    (RETRACT, REJECTIONS),
    (RECEIPT, RECEIPTS),
    (SIGN_OFF, SIGN_OFFS),
    (AMEND, MEMBER_EDITS),
    (SIGN_OFF_REQUESTS, TIMELINES),
    (RETRACT_SIGN_OFF, Feature { name: "retracting sign-offs", ..TIMELINES }),
    (SETTING, TIMELINES),
    (REPLACE, KEY_REPLACEMENT),
    (REVOKE_ACCESS, REVOCATIONS),
    (RETIRE, RETIREMENT),
];

/// Whether this is the kind of a sign-off or of its retraction.
pub fn is_sign_off(kind: u16) -> bool {
    matches!(kind, SIGN_OFF | SIGN_OFF_REQUESTS | RETRACT_SIGN_OFF)
}

/// Whether this is the kind of a proposal, a decision or a sign-off, whose event is therefore reported as a policy.
pub fn is_about_policy(kind: u16) -> bool {
    matches!(kind, PROPOSE | APPROVE | WITHDRAW | REJECT | RETRACT) || is_sign_off(kind)
}

/// Whether entries of this kind may lack a body: edits, approvals, and the kinds that Fasti 0.1 does not know.
pub fn is_erasable(kind: u16) -> bool {
    // An allocation needs all of its statements.
    if is_reservation(kind) {
        return false;
    }
    // Stored logs can have these without a body, because release 0.1 accepted any unknown kind that way.
    matches!(kind, EDIT | PROPOSE | APPROVE | WITHDRAW) || kind >= ACTIVATE
}

/// Whether feature level 2 raises the size limit of this kind: edits, and the statements that quote an event.
pub(crate) fn may_be_large(kind: u16) -> bool {
    matches!(kind, EDIT | PROPOSE | APPROVE | REJECT)
}

/// Whether a node applies entries of this kind again at startup. The results of the other kinds are stored, because their
/// number grows with everyday use.
pub fn is_replayed(kind: u16) -> bool {
    !matches!(kind, EDIT | RECEIPT) && !is_sign_off(kind)
}

/// Whether this is the kind of a [`Reservation`](crate::bodies::resource::Reservation). They are replayed only to
/// rebuild their stored results.
pub(crate) fn is_reservation(kind: u16) -> bool {
    matches!(kind, DEFINE | DESCRIBE | BOOK | GRANT | ASSIGN | RETIRE)
}

/// Whether this kind determines network-wide state, such as membership and erasures. A report bundle may omit the
/// bodies of other kinds, to keep unrelated events confidential.
pub fn is_for_all(kind: u16) -> bool {
    let is_membership = matches!(kind, FOUND | INVITE | ADMIT | REMOVE | SUCCEED | AMEND | REPLACE);
    is_membership || matches!(kind, ERASE | FOUR_EYES | ACTIVATE | SETTING)
}
