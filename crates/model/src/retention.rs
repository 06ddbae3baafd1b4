//! Retention periods, legal holds and erasure.

use std::collections::BTreeSet;

use fasti_base::error::{CommandError, Condition, Object, invalid};
use fasti_base::ids::{EntryHash, OfficeId};
use fasti_base::names::{NAMES_MAX, account_term};
use fasti_base::person::Tag;
use fasti_replication::bodies::retention::Kept;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use crate::SignatureView;

requests! {
    /// Set a retention period or a legal hold.
    Keep(KeepEdit) for Admin;
    /// Fail if a legal hold, under any name, forbids deleting a calendar.
    CheckCalendarHold {
        /// The calendar's ID.
        calendar: String,
    } for Anyone, query = true;
    /// Make the change that a `PreviewRetention` describes.
    EditRetention {
        /// Limits a release to the hold with this reason.
        only: Option<String>,
        /// The change.
        edit: KeepEdit,
        /// A condition on the preview's `etag`.
        condition: Condition,
    } for Admin;
    /// Compute the effect of changing a retention period or a hold, and report what the name matches.
    PreviewRetention {
        /// Limits a release to the hold with this reason.
        only: Option<String>,
        /// The change.
        edit: KeepEdit,
        /// The cursor. Empty for the first page.
        after: String,
    } for Anyone;
    /// List the events of a `PreviewRetention`.
    ListRetentionPlan {
        /// The change, and the cursor.
        preview: PreviewRetention,
    } for Anyone;
    /// List the events of a `PlanErasure`.
    ListErasurePlan {
        /// The events.
        erasure: PlanErasure,
    } for Anyone;
    /// Erase events and their history at every office.
    Erase {
        /// The events' UIDs.
        uids: BTreeSet<String>,
        /// Whether to keep the current content and erase only the history.
        keep: bool,
    } for Admin;
    /// Compute the effect of erasing events.
    PlanErasure {
        /// The events.
        uids: BTreeSet<String>,
    } for Anyone;
    /// The policies that erasing these events' history takes out of force, and the pending changes that it discards.
    HistoryErasureWarnings {
        /// The events.
        uids: BTreeSet<String>,
    } for Anyone, query = true;
    /// Remove a person from events and erase their history.
    ErasePerson {
        /// The person's name and addresses, from `fasti_query::Reader::find_person`.
        names: BTreeSet<String>,
        /// At most [`PERSON_EVENTS_AT_ONCE`] events.
        uids: BTreeSet<String>,
        /// The events that may lose their approvals. Other events with approvals are kept.
        void_approvals: BTreeSet<String>,
        /// Compute the effect and change nothing.
        dry_run: bool,
    } for Admin;
    /// Ask every office to remove a person from its private events.
    RequestPersonErasure {
        /// The person's name and addresses. The log receives only salted hashes.
        names: BTreeSet<String>,
    } for Admin;
    /// The offices that keep erasures from finishing.
    ErasureBacklog {} for Anyone, query = true;
    /// The [`ErasureDetails`] of the given erasures.
    DescribeErasures {
        /// The entries of erasures of events or people.
        entries: Vec<EntryHash>,
    } for Anyone, query = true;
    /// The progress of all person erasures.
    PersonErasures {} for Anyone, query = true;
    /// List the erasures, and the offices that have not acknowledged them.
    Erasures {} for Anyone, query = true;
}

impl RequestPersonErasure {
    /// A request that also destroys the private appointments of the user with one of these addresses, at any office.
    pub fn with_account(mut names: BTreeSet<String>, addresses: &[String]) -> Self {
        names.extend(addresses.iter().map(|address| account_term(Tag::of(address))));
        Self { names }
    }

    /// Checks that one log entry can hold the request, so that a caller can find out before it erases anything.
    ///
    /// # Errors
    /// If it has too many names and accounts.
    pub fn check_size(&self) -> Result<(), CommandError> {
        let count = self.names.len();
        if count <= NAMES_MAX {
            return Ok(());
        }
        let problem = format!(
            "has {count} names, addresses and accounts; an erasure takes up to {NAMES_MAX}"
        );
        Err(invalid("person", problem))
    }
}

/// The maximum number of events in one [`ErasePerson`].
pub const PERSON_EVENTS_AT_ONCE: usize = 32;

/// The retention rule for a calendar or an event.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "Kept")]
pub struct KeptView {
    /// The calendar's ID. Null if the rule is for an event.
    pub calendar: Option<String>,
    /// The event's UID. Null if the rule is for a calendar.
    pub event: Option<String>,
    /// The retention period after the end of each event. Null means unlimited.
    pub months: Option<u16>,
    /// The reasons of the active legal holds.
    pub holds: Vec<String>,
    /// The number of events that expire within a month.
    pub going: u64,
    /// The next expiration time (Unix milliseconds).
    pub next: Option<i64>,
}

/// Changes a retention period or a legal hold.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct KeepEdit {
    /// The calendar or event.
    pub what: Kept,
    /// The retention period in months. `Some(None)` means forever, and `None` leaves it unchanged.
    pub months: Option<Option<u16>>,
    /// The reason of a legal hold to add. `Some(None)` releases all holds.
    pub hold: Option<Option<String>>,
}

/// A log record that mentions a person or was written by that person.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "PersonRecord")]
pub struct RecordView {
    /// The time by the author's clock (Unix milliseconds).
    pub time: i64,
    /// The office that wrote it.
    pub office: OfficeId,
    /// The user who made the request. Empty if none was recorded.
    pub person: String,
    /// The UID of the affected event.
    pub event: Option<String>,
    /// The record's content, with other people's names redacted.
    #[schemars(with = "Object")]
    pub said: Value,
}

/// An erasure and its progress.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "Erasure")]
pub struct ErasureView {
    /// Who asked for it.
    #[serde(flatten)]
    pub by: SignatureView,
    /// The number of events.
    pub events: u64,
    /// The progress.
    pub state: ErasureState,
    /// The offices that have not acknowledged the erasure. Until they do, the data is hidden but not destroyed.
    pub waits_for: Vec<String>,
    /// The number of its events that this node does not destroy because of a legal hold.
    pub held: u64,
}

/// The progress of an erasure.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum ErasureState {
    /// The data is hidden, and is destroyed once all offices have acknowledged the erasure.
    Pending,
    /// The data is deleted from the database. The next compaction removes it from the file.
    Done,
    /// The requesting office was removed concurrently, so the data remains.
    Void,
}

/// Details of an erasure that its [`ErasureView`] lacks.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ErasureDetails {
    /// The number of its events that lost only their history.
    pub history_only: u64,
    /// The value of `fasti_state::calendars::cleanup::destroyed` when it finished at this node, or zero.
    pub destroyed: u64,
    #[doc(hidden)]
    pub _non_exhaustive: (),
}

/// An office that has not acknowledged erasures, whose content therefore stays on every disk.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct AwaitedOffice {
    /// Its name.
    pub name: String,
    /// The number of those erasures.
    pub erasures: u64,
    /// Whether the erasures wait for a revoked key. That wait ends only on a set day, which `name` then includes.
    pub is_revoked: bool,
    #[doc(hidden)]
    pub _non_exhaustive: (),
}
