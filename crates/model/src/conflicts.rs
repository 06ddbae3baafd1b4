//! Conflicts that need a user's decision, and the choices that resolve them.
//!
//! Long lists are read in *slices*, so that writes can run in between. A [`ConflictCursor`] is the start of one.

use fasti_base::error::Condition;
use fasti_base::ids::{EntryHash, LogId, OfficeId, ResourceId};
use fasti_booking::Key;
use fasti_events::merge;
pub use fasti_events::merge::Passage;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use sha2::{Digest as _, Sha256};

use crate::{ChangedTerm, Decision};

requests! {
    /// List the open conflicts.
    Conflicts(ConflictsQuery) for Anyone, query = true;
    /// Count the open conflicts in one slice.
    CountConflicts {
        /// Where the slice starts.
        from: ConflictCursor,
        /// Limits the count to one event, as in [`ListConflicts`](crate::lists::ListConflicts).
        uid: Option<String>,
    } for Anyone, query = true;
    /// Resolve a conflict. Each choice states who may make it.
    Resolve {
        /// The conflict's id.
        conflict: String,
        /// One of the conflict's choices. A field conflict also accepts any other value.
        keep: Value,
    } for Office;
    /// Settle a policy's conflict by approving one of its sides.
    ApproveSide {
        /// The conflict's ID.
        conflict: String,
        /// One of the conflict's choices.
        keep: Value,
        /// A precondition on the working copy, whose ETag is on the conflict's card.
        condition: Condition,
        /// Whether to approve other terms too if the side cannot be approved without them. A dry run lists them.
        with_others: bool,
    } for Approver;
}

/// The result of approving one side of a conflict.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct ApprovedSide {
    /// The policy's event.
    pub uid: String,
    /// False if the side was already adopted, so that only the conflict ended.
    pub approved: bool,
    /// Whether the policy had no adopted version, so that all of it is approved.
    pub whole: bool,
    /// The terms that are approved with the side, because it cannot be approved without them.
    pub others: Vec<ChangedTerm>,
    #[doc(hidden)]
    #[serde(skip)]
    pub _non_exhaustive: (),
}

/// The maximum number of conflicts in one response. A malicious office could create any number of them.
pub const CONFLICTS_AT_ONCE: usize = 200;

/// The cause of a conflict.
#[derive(
    Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema,
)]
#[serde(rename_all = "lowercase")]
pub enum ConflictKind {
    /// A field was edited concurrently.
    Field,
    /// An event was moved and resized concurrently.
    Time,
    /// An event was canceled and edited concurrently.
    Cancelled,
    /// An occurrence was edited while a concurrent move of the series removed it.
    Occurrence,
    /// A booking is displaced.
    Booking,
    /// An event was moved by an office that cannot move its bookings.
    Moved,
    /// A policy was edited after its approval.
    Approval,
    /// Approvers made conflicting concurrent decisions.
    Dispute,
    /// An office signed two histories.
    Fork,
}

/// Which conflicts to list.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ConflictsQuery {
    /// If true, only conflicts that the caller may resolve. If false, only the others.
    pub to_decide: Option<bool>,
    /// The greatest ID of the previous page.
    pub after: String,
}

/// A conflict, which stays open at every office until one of them resolves it.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "Conflict")]
pub struct ConflictView {
    /// The conflict's ID, which is the same on every node while it is open.
    pub id: String,
    /// The cause.
    pub kind: ConflictKind,
    /// A one-sentence explanation.
    pub problem: String,
    /// The event's UID. Omitted for a fork.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub uid: String,
    /// The event's title, or the office's name for a fork.
    pub title: String,
    /// The affected field, as a JSON Pointer without the leading slash (`locations/1/name`).
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub path: String,
    /// The resource's name, for a booking conflict.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub resource: String,
    /// The competing values. The first applies everywhere until the conflict is resolved.
    pub values: Vec<ConflictValue>,
    /// The possible resolutions. A field conflict also accepts any other value.
    pub choices: Vec<ChoiceView>,
}

/// One side of a conflict.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[schemars(transform = crate::schemas::author_time)]
pub struct ConflictValue {
    /// The field's value, or an object if several fields are involved. Null if the field is unset.
    pub value: Value,
    /// A short label.
    pub what: String,
    /// The approver's decision, if this side is one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(with = "Decision")]
    pub decision: Option<Decision>,
    /// The office that wrote it.
    pub office: OfficeId,
    /// The office's name.
    pub name: String,
    /// The user, if the office recorded one.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(with = "String")]
    pub person: Option<String>,
    /// The time by the office's clock (Unix milliseconds).
    pub time: i64,
    /// The entry's hash.
    pub entry: EntryHash,
}

/// A possible resolution of a conflict.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "Choice")]
pub struct ChoiceView {
    /// The value to send as `keep` when resolving the conflict.
    pub keep: Value,
    /// A one-sentence explanation of the effect.
    pub does: String,
    /// Whether the caller may choose it.
    pub may: bool,
}

/// A conflict's ID, which is the same on every node. `subject` is usually an event's UID, and `part` a path within it.
pub fn conflict_id(subject: &str, part: &str) -> String {
    let hash = Sha256::new().chain_update(subject).chain_update([0]).chain_update(part).finalize();
    hex::encode(&hash[..6])
}

impl ConflictView {
    /// The places where the texts or lists of a field conflict differ, in order. There are at most 50, and the last one
    /// covers any further differences.
    ///
    /// Empty for other conflicts, and if the values have nothing in common or are too large to compare.
    pub fn passages(&self) -> Vec<Passage> {
        if self.kind != ConflictKind::Field {
            return Vec::new();
        }
        merge::passages(&self.path, &Vec::from_iter(self.values.iter().map(|side| &side.value)))
    }

    /// The problem, with a label in place of the stored path of a policy's field.
    pub fn explanation(&self) -> String {
        match fasti_policy::path_label(&self.path) {
            Some(label) if self.path.starts_with("fasti:policy/") => {
                self.problem.replace(&self.path, &label)
            }
            _ => self.problem.clone(),
        }
    }

    /// Puts a page of conflicts in the order in which it is listed: by kind, then by event.
    pub fn sort(page: &mut [Self]) {
        page.sort_by(|a, b| {
            (a.kind, &a.uid, &a.path, &a.id).cmp(&(b.kind, &b.uid, &b.path, &b.id))
        });
    }
}

/// A conflict that was open when it was selected.
#[derive(Clone, Debug)]
pub struct SelectedConflict {
    /// Its ID at that time.
    pub id: String,
    /// What it was about. It may have been settled since.
    pub conflict: Conflict,
}

/// A position among the open conflicts. The default is the start. A conflict that stays open is in exactly one slice.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ConflictCursor(pub Position);

/// The numbers of conflicts in one slice.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ConflictCounts {
    /// The open conflicts that the caller can see.
    pub open: u64,
    /// Those of them that the caller can resolve.
    pub to_decide: u64,
    /// Where the next slice starts, unless this is the last.
    pub next: Option<ConflictCursor>,
}

/// A conflict that awaits a decision.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Conflict {
    /// A field has concurrent values.
    Field {
        /// The event.
        uid: String,
        /// The field's stored path.
        path: String,
    },
    /// Concurrent edits merged to a time that no office wrote. `id` is an occurrence's, or empty for the event itself.
    Time {
        /// The event.
        uid: String,
        /// A recurrence ID, or empty.
        id: String,
    },
    /// An occurrence was canceled and edited concurrently.
    Dropped {
        /// The series.
        uid: String,
        /// The occurrence's recurrence ID.
        id: String,
    },
    /// A series was split while another office edited or split it.
    Split {
        /// The series.
        uid: String,
    },
    /// A participant was removed and edited concurrently.
    Guest {
        /// The event.
        uid: String,
        /// The participant's stored path.
        path: String,
    },
    /// The event was canceled and edited concurrently.
    Canceled {
        /// The event.
        uid: String,
    },
    /// An occurrence has changes, but its series no longer includes it.
    Orphan {
        /// The series.
        uid: String,
        /// The occurrence's recurrence ID.
        id: String,
    },
    /// Another office moved or canceled the event, and the booking of `office` did not follow.
    Moved {
        /// The event.
        uid: String,
        /// The one that is booked for the old time.
        resource: ResourceId,
        /// The one that made the booking.
        office: OfficeId,
    },
    /// A change awaits approval, or approvers are in dispute.
    Policy {
        /// The policy's event.
        uid: String,
    },
    /// A claim on a resource is displaced.
    Booking {
        /// The one that lacks capacity.
        resource: ResourceId,
        /// The displaced claim.
        key: Key,
    },
    /// An office signed several entries with one sequence number.
    Fork {
        /// The office's log that has forked.
        log: LogId,
        /// The number that the entries share.
        seq: u64,
    },
}

impl Conflict {
    /// The event within which the conflict is.
    pub fn event(&self) -> Option<&str> {
        match self {
            Self::Field { uid, .. }
            | Self::Time { uid, .. }
            | Self::Dropped { uid, .. }
            | Self::Split { uid }
            | Self::Guest { uid, .. }
            | Self::Canceled { uid }
            | Self::Orphan { uid, .. }
            | Self::Moved { uid, .. }
            | Self::Policy { uid } => Some(uid),
            Self::Booking { .. } | Self::Fork { .. } => None,
        }
    }
}

/// Where a conflict is in the list. A slice never divides the conflicts of one position.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Position {
    /// The conflicts within the event with this UID.
    Event(String),
    /// The pending change or the dispute of the policy with this UID.
    Policy(String),
    /// The displaced claims on one resource.
    Resource(ResourceId),
    /// The forks of all logs, which come last.
    Forks,
}

impl Default for Position {
    fn default() -> Self {
        Self::Event(String::new())
    }
}

impl Position {
    /// Finds a conflict's place in the list.
    pub fn of(conflict: &Conflict) -> Self {
        match (conflict, conflict.event()) {
            (Conflict::Policy { uid }, _) => Self::Policy(uid.clone()),
            (Conflict::Booking { resource, .. }, _) => Self::Resource(*resource),
            (_, Some(uid)) => Self::Event(uid.to_owned()),
            (_, None) => Self::Forks,
        }
    }
}
