//! What a write tells its author, and the table that decides which writes need a confirmation.
//!
//! Programs read no warnings. So ask of each kind: if a program ignores it, is the record wrong? If so, the write must
//! do the right thing, be refused, or wait for a confirmation. A plain warning is for a write that did what it said,
//! and whose author may want to know more. A harmless act gets none.

use std::fmt;

use schemars::JsonSchema;
use serde::{Deserialize, Deserializer, Serialize, Serializer};

/// A remark about a write. Code reads its kind, and only people read its text.
///
/// ```
/// use fasti_base::warning::{Warning, WarningKind};
///
/// let warning = Warning::new(WarningKind::Collision, "Board meeting has the room until 11:00");
/// assert_eq!(warning.kind.code(), "collision");
/// assert!(!warning.kind.needs_confirmation());
/// ```
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Warning {
    /// What the warning is about.
    pub kind: WarningKind,
    /// A sentence for people, whose wording may change.
    pub text: String,
}

impl Warning {
    /// Creates a warning.
    pub fn new(kind: WarningKind, text: impl Into<String>) -> Self {
        Self { kind, text: text.into() }
    }

    /// The same warning with words in front, such as "if approved, ".
    #[must_use]
    pub fn prefixed(&self, prefix: &str) -> Self {
        Self::new(self.kind, format!("{prefix}{}", self.text))
    }
}

impl fmt::Display for Warning {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(&self.text)
    }
}

/// Reads a list of warnings.
pub trait WarningList {
    /// The sentences, in order.
    fn texts(&self) -> Vec<String>;

    /// The codes of the kinds, in order.
    fn codes(&self) -> Vec<&'static str>;

    /// Whether one of the warnings has this kind.
    fn has_kind(&self, kind: WarningKind) -> bool;
}

impl WarningList for [Warning] {
    fn texts(&self) -> Vec<String> {
        self.iter().map(|warning| warning.text.clone()).collect()
    }

    fn codes(&self) -> Vec<&'static str> {
        self.iter().map(|warning| warning.kind.code()).collect()
    }

    fn has_kind(&self, kind: WarningKind) -> bool {
        self.iter().any(|warning| warning.kind == kind)
    }
}

/// Defines how a `Vec<Warning>` appears in JSON, for a field with `#[serde(flatten, with = "...")]`.
macro_rules! lists {
    ($(#[doc = $doc:literal])+ $name:ident $(, skip_if = $skip:tt)?) => {
        $(#[doc = $doc])+
        #[derive(Serialize, Deserialize, JsonSchema)]
        pub struct $name {
            /// Remarks for people about the request, which did what it says. Their wording may change.
            #[serde(default $(, skip_serializing_if = $skip)?)]
            warnings: Vec<String>,
            /// The code of each warning, in the same order.
            #[serde(default $(, skip_serializing_if = $skip)?)]
            warning_codes: Vec<WarningKind>,
        }

        impl $name {
            /// Writes both lists.
            pub fn serialize<S: Serializer>(all: &[Warning], serializer: S) -> Result<S::Ok, S::Error> {
                let warning_codes = all.iter().map(|warning| warning.kind).collect();
                Serialize::serialize(&Self { warnings: all.texts(), warning_codes }, serializer)
            }

            /// Reads both lists. Release 0.8 and earlier stored and sent only the texts.
            pub fn deserialize<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Vec<Warning>, D::Error> {
                let Self { warnings, warning_codes } = Deserialize::deserialize(deserializer)?;
                let kinds = warning_codes.into_iter().chain(std::iter::repeat(WarningKind::Other));
                Ok(kinds.zip(warnings).map(|(kind, text)| Warning::new(kind, text)).collect())
            }
        }
    };
}

lists! {
    /// A response with the members `warnings` and `warning_codes`.
    WarningLists
}

lists! {
    /// A response that has the members `warnings` and `warning_codes` unless they are empty.
    WarningListsIfAny, skip_if = "Vec::is_empty"
}

/// What happens to a write that has a warning of some kind.
#[derive(PartialEq)]
enum Answer {
    /// It applies, and its response has the warning.
    Warn,
    /// It ends or rewrites something that it does not name, so it is refused until its author confirms it.
    Confirm,
}

/// Defines [`WarningKind`] from rows of `Kind = "code", Answer;`.
macro_rules! kinds {
    ($($(#[doc = $reason:literal])+ $kind:ident = $code:literal, $answer:ident;)+) => {
        /// What a warning is about. It is stored and sent as its [code](Self::code).
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
        #[non_exhaustive]
        pub enum WarningKind {
            $($(#[doc = $reason])+ $kind,)+
        }

        impl WarningKind {
            /// Every kind.
            pub const ALL: &[Self] = &[$(Self::$kind),+];

            /// The kind's name in `warning_codes`.
            pub const fn code(self) -> &'static str {
                match self {
                    $(Self::$kind => $code,)+
                }
            }

            const fn answer(self) -> Answer {
                match self {
                    $(Self::$kind => Answer::$answer,)+
                }
            }
        }
    };
}

kinds! {
    // What a write ends or rewrites without naming it.

    /// A running policy would no longer bind.
    OutOfForce = "out_of_force", Confirm;
    /// Superseding a policy would end its first proposal, so that its unapproved terms bind until the successor starts.
    BackInForce = "back_in_force", Confirm;
    /// Reports about past days would change.
    PastChanged = "past_changed", Confirm;
    /// A suspended policy would bind again.
    StayLifted = "stay_lifted", Confirm;
    /// A sign-off would stop counting, or a late, overdue or missed mark would vanish.
    DutyCleared = "duty_cleared", Confirm;
    /// A predecessor's later deadline would end, or one from before an amendment's day.
    DeadlineCanceled = "deadline_canceled", Confirm;
    /// A meeting that goes on would lose its room.
    RoomReleased = "room_released", Confirm;
    /// A superseded policy would bind beside its successor, also on past days.
    BothInForce = "both_in_force", Confirm;
    /// Ending a successor would leave offices without any policy, because its predecessor does not return.
    NeitherInForce = "neither_in_force", Confirm;
    /// A canceled policy would get new days or an amendment, and still bind no office.
    StaysCanceled = "stays_canceled", Confirm;
    /// The approval is recorded, and its policy stays superseded, as it was before.
    Succession = "succession", Warn;

    // Senders and other users' changes.

    /// A publication only repeats values that were changed since. A resend must not revert those changes, but its author may mean to.
    Resend = "resend", Confirm;
    /// The write replaces a value that its author has not seen.
    Overwritten = "overwritten", Warn;
    /// A field was not written. An outcome or a new delivery tells a program so.
    NotApplied = "not_applied", Warn;
    /// The value is written, and merged with other edits or still awaits approval. The field's outcome says which.
    Merged = "merged", Warn;
    /// The change applies, but the sender's clock, event IDs or sync loop need repair.
    SenderFault = "sender_fault", Warn;

    // The values of a publication.

    /// A part of the request is not read, and nothing depends on it.
    Ignored = "ignored", Warn;
    /// The value is stored as sent, but binds no office, for example because the policy has ended by then.
    NoEffect = "no_effect", Warn;
    /// The value is stored as sent, and another amendment, deadline or due date keeps the day that its author gave it.
    OtherTerms = "other_terms", Warn;

    // Approvals and imports.

    /// An approval without an ETag would sign several requests, and the approver may have read only the first.
    UnseenChanges = "unseen_changes", Confirm;
    /// An approval would put a change in force that its author no longer asks for.
    RetractedRequest = "retracted_request", Confirm;
    /// A policy, calendar or office would get another one's name, in any letter case, so that users confuse the two.
    DuplicateName = "duplicate_name", Confirm;
    /// A room's owner would lose it without a handover, and with it the bookings that this node has not received.
    Takeover = "takeover", Confirm;
    /// An import would bring back a record that an admin or a retention period destroyed.
    RestoresErased = "restores_erased", Confirm;
    /// An import would cancel so much of a list that its file may be incomplete.
    CancelsMany = "cancels_many", Confirm;
    /// The change is stored and awaits an approval that its author did not ask for. `pending` tells a program so.
    Pending = "pending", Warn;
    /// The change is stored, but the four-eyes rule limits who can approve it.
    FourEyes = "four_eyes", Warn;
    /// The edit's value is stored, and a conflict ends or stays open. History keeps the other values.
    Conflict = "conflict", Warn;
    /// The row is not imported. The report counts it as skipped.
    RowSkipped = "row_skipped", Warn;
    /// The row is imported, but a stored value stays. The report shows what changed.
    ValueKept = "value_kept", Warn;
    /// A cell or line of a file allowed several readings, and the report says which one was taken.
    FileReading = "file_reading", Warn;
    /// The record is stored, and so is a similar one. Neither replaces the other.
    Duplicate = "duplicate", Warn;

    // Rooms and time zones.

    /// A meeting would get a room that is taken at its time, or retired.
    RoomTaken = "room_taken", Confirm;
    /// The event is saved, but another one has its room or its time.
    Collision = "collision", Warn;
    /// The schedule is stored as sent, but a part of it has no effect, or another one than it says.
    Schedule = "schedule", Warn;
    /// The time is stored as sent, but daylight saving skips it, or the room's own zone would give it other hours.
    TimeZone = "time_zone", Warn;

    // Erasures, holds and access.

    /// An erasure of history would discard a pending change, or the other values of a conflict.
    ChangeDiscarded = "change_discarded", Confirm;
    /// An erasure of history would destroy the names of a pending change's authors, who could then approve it themselves.
    AuthorsErased = "authors_erased", Confirm;
    /// The erasure or search covers what it names. More may remain under another name, or out of Fasti's reach.
    Coverage = "coverage", Warn;
    /// A hold or a retention period would not reach what its name suggests, so events could be erased or kept by mistake.
    RuleUnmatched = "rule_unmatched", Confirm;
    /// A release without a reason would end several legal holds.
    HoldsReleased = "holds_released", Confirm;
    /// Disabling or removing a user would expire the API tokens that they created, or pause the subscriptions that they set up.
    SystemsStopped = "systems_stopped", Confirm;
    /// The change to a user or a URL applies, and the operator has another step to take.
    Access = "access", Warn;
    /// The user has lost access, and has upcoming events that a hand-over can give to another user.
    EventsLeft = "events_left", Warn;
    /// The user is enabled, and cannot sign in until an operator resets their password.
    NoPassword = "no_password", Warn;

    // The rest.

    /// A sign-off that names no request would turn earlier, missed ones into late ones.
    MissedRequests = "missed_requests", Confirm;
    /// The sign-off is recorded, although a document that it covers has not arrived.
    DocumentMissing = "document_missing", Warn;
    /// One private occurrence would hide a whole series that others see.
    SeriesHidden = "series_hidden", Confirm;
    /// An import that overwrites later edits would disclose a private event.
    Disclosed = "disclosed", Confirm;
    /// The event is stored, and is more private than its author may expect. That discloses nothing.
    StaysPrivate = "stays_private", Warn;
    /// The event is public here, and another office keeps its own private version.
    PrivateElsewhere = "private_elsewhere", Warn;
    /// The change is stored, but a guest or a system is not told of it.
    NotDelivered = "not_delivered", Warn;
    /// The name is used as given, but it is outdated, is shared, or matches nothing yet.
    Name = "name", Warn;
    /// The request does all that this user or office can, and names the rest.
    Remainder = "remainder", Warn;
    /// A calendar app or a file, which cannot be asked, sent attachments that are too large. A note takes their place.
    AttachmentsDropped = "attachments_dropped", Warn;
    /// The write applies, but there is no change to a policy that could store its reason.
    ReasonNotRecorded = "reason_not_recorded", Warn;
    /// The warning stands for those beyond a response's limit, or another release gave it no known kind.
    Other = "other", Warn;
}

impl WarningKind {
    /// The kind with this code. An unknown code, which another release may use, is [`Self::Other`].
    pub fn from_code(code: &str) -> Self {
        Self::ALL.iter().copied().find(|kind| kind.code() == code).unwrap_or(Self::Other)
    }

    /// Whether a write with this warning is refused until its author confirms it.
    pub fn needs_confirmation(self) -> bool {
        self.answer() == Answer::Confirm
    }
}

impl Serialize for WarningKind {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_str(self.code())
    }
}

impl<'de> Deserialize<'de> for WarningKind {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        Ok(Self::from_code(&String::deserialize(deserializer)?))
    }
}

// Not an enumeration, so that a generated client accepts the codes of later releases.
crate::schema!("WarningCode" for WarningKind = |_| schemars::json_schema!({ "type": "string" }));

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use serde_json::json;

    use super::*;
    use crate::error::Written;
    use crate::ids::EntryHash;

    #[test]
    fn each_kind_has_its_own_code() {
        let codes: BTreeSet<&str> = WarningKind::ALL.iter().map(|kind| kind.code()).collect();
        assert_eq!(codes.len(), WarningKind::ALL.len());
    }

    #[test]
    fn json_has_texts_beside_codes() {
        let mut written = Written::new("a", EntryHash([1; 32]), "1".into(), false);
        assert!(!json!(written).to_string().contains("warning"));

        written.warnings.push(Warning::new(WarningKind::Collision, "Hall is taken"));
        written.warnings.push(Warning::new(WarningKind::Pending, "it awaits approval"));
        let json = json!(written);
        assert_eq!(json["warnings"], json!(["Hall is taken", "it awaits approval"]));
        assert_eq!(json["warning_codes"], json!(["collision", "pending"]));
        assert_eq!(serde_json::from_value::<Written>(json).unwrap(), written);
    }

    /// Release 0.8 stored this for a request with an idempotency key.
    #[test]
    fn stored_warnings_without_codes_are_read() {
        let stored = json!({ "uid": "a", "entry": "01".repeat(32), "etag": "1", "warnings": ["Hall is taken"] });
        let written: Written = serde_json::from_value(stored).unwrap();
        assert_eq!(written.warnings, [Warning::new(WarningKind::Other, "Hall is taken")]);
    }
}
