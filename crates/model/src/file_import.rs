//! The request that imports one item of a file, and its result.
//!
//! The node remembers the rows of a source, such as a spreadsheet of policies, so that the next import recognizes changed and
//! missing ones. A source is stored under a [`Tag`], the hash of its owner and name.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use fasti_base::actor::is_user_name;
use fasti_base::error::Object;
use fasti_base::person::Tag;
use fasti_base::warning::Warning;
use fasti_calendar::merge::Incoming;
use fasti_calendar::reader::Advice;
use fasti_policy::timeline::Standing;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

requests! {
    /// Import one event or policy from a file.
    ItemImport(ItemImport) for Office;
}

/// Imports one event or policy from a file.
#[derive(Clone, Debug, PartialEq)]
pub struct ItemImport {
    /// The event or policy. The core may run a request several times, and those runs share it.
    pub item: Arc<SourceItem>,
    /// Whether to return the result without writing it.
    pub dry_run: bool,
    /// For a dry run, the [`ItemImported::predictions`] of the previous item about the same UID.
    pub predictions: Predictions,
    /// The item's origin, and the user's choices.
    pub context: Box<ItemContext>,
}

/// An item's origin, and the user's choices.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ItemContext {
    /// The list that the item belongs to.
    pub source: ImportSource,
    /// The user who gets the private events. Only an operator can name one.
    pub owner: Option<String>,
    /// Whether all of the office's users get the private events. An import that no user makes needs this or an `owner` for them.
    pub is_for_whole_office: bool,
    /// Whether an event in another calendar is moved instead of copied.
    pub moves: bool,
    /// Whether a policy's cells replace later edits.
    pub overwrites: bool,
    /// Whether a row updates the item that an earlier import stored under another ID. Without a choice, such a row is refused.
    pub keeps_former_ids: Option<bool>,
    /// The ID that release 0.2 read from the row, if it differs.
    pub former_id: Option<String>,
    /// The sheet, or the file in an archive.
    pub sheet: String,
    /// The policy fields whose cells are empty.
    pub empty: Vec<String>,
    /// The policy fields that would hold the links of cells that have none.
    pub unlinked: Vec<String>,
    /// The text of cells that set a term, by the custom field in which release 0.2 stored it.
    pub former_fields: BTreeMap<String, String>,
    /// The text of dates that the payload has in ISO 8601, by their custom fields. A policy that has that text keeps it.
    pub written_dates: BTreeMap<String, String>,
    /// Hashes by which the next import recognizes an event without a UID, or an amendment's policy.
    pub traits: String,
    /// For a row of an exported workbook: the export's ID, and hashes of the values that it had.
    pub exported: Option<String>,
    /// Whether the policy must exist.
    pub update_only: bool,
    /// The status of a policy's row, if the file has one.
    pub status: Option<RowStatus>,
    /// Whether a later first day of a running policy starts an amendment.
    pub amends: bool,
    /// Tells apart files that share a source's name and no row. The first has 0.
    pub list: u32,
    /// For a list that was recognized under a new name: its first source, or an empty text if that has no name.
    pub first_source: Option<String>,
    /// The beginnings of the key fingerprints of the file's other items with this title and start. `None` if they are unknown.
    pub namesakes: Option<Vec<String>>,
    /// The UIDs of the private events of which the row may be a revision.
    pub may_revise: Vec<String>,
    /// Whether to return [`ItemImported::base`], which takes another read of the event.
    pub wants_base: bool,
}

/// The status of a policy's row.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
#[schemars(rename = "ImportRowStatus")]
pub enum RowStatus {
    /// Its dates decide whether it is in force.
    Current,
    /// It has not been adopted.
    Draft,
    /// It was repealed, or has expired.
    Ended,
}

/// One of an owner's sources, with enough of its rows to recognize it under another name.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ImportSample {
    /// Its last [`SourceItem::Mapping`]. `None` for the source that was asked for.
    pub mapping: Option<String>,
    /// The rows with the lowest keys: 8 hex digits each of the hashes of the key, the title and the start, or `-` if unknown.
    pub rows: Vec<String>,
    /// All of its rows that have no UID and are private events now.
    pub private_rows: Vec<PrivateRow>,
}

/// A source's row without a UID, whose event is private.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(inline)]
pub struct PrivateRow {
    /// The event's UID.
    pub uid: String,
    /// Hashes of the row's key, title and start.
    pub hashes: String,
    /// Its generated key, and hashes of its location, description and other details.
    pub traits: String,
}

/// A list that is imported repeatedly. A list of events belongs to one user, and a list of policies to the office.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ImportSource {
    /// Usually the file's name. Empty if the import has none.
    pub name: String,
    /// The calendar that it is imported into.
    pub calendar: Option<String>,
    /// Whether it lists policies.
    pub has_policies: bool,
}

impl ImportSource {
    /// Shared by a user's lists of events, or by the office's lists of policies.
    pub fn group(&self, user: &str) -> Tag {
        Self { has_policies: self.has_policies, ..Self::default() }.tag(user)
    }

    /// Shared by a user's lists of events with this name, in all calendars.
    pub fn name_tag(&self, user: &str) -> Option<Tag> {
        if self.has_policies || self.name.is_empty() {
            return None;
        }
        Some(Self { calendar: None, ..self.clone() }.tag(user))
    }

    /// Without a calendar, an import continues the only source that has its [`Self::name_tag`].
    pub fn resolve(&self, user: &str, namesakes: &[Tag]) -> Tag {
        match namesakes {
            [only] if self.calendar.is_none() => *only,
            _ => self.tag(user),
        }
    }

    /// The hash under which this source's rows are stored when `user` imports it.
    pub fn tag(&self, user: &str) -> Tag {
        // A list of policies belongs to the office, and so does a list that a program imports.
        let has_owner = is_user_name(user) && !self.has_policies;
        let user = has_owner.then_some(user);
        Tag::of(&serde_json::json!([self.has_policies, user, self.calendar, self.name]).to_string())
    }
}

/// A part of the node's records about an [`ImportSource`].
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ImportSourcePage {
    /// The last [`SourceItem::Mapping`].
    pub mapping: Option<String>,
    /// The fingerprints of each row's key and sheet, and its [`ItemContext::traits`]. A list's number follows the sheet.
    pub rows: Vec<[String; 3]>,
    /// The distinct mappings of the same owner's other sources.
    pub other_mappings: BTreeSet<String>,
    /// Whether no calendar was given, and this is the source of an import that had one.
    pub is_continued: bool,
    /// Whether no calendar was given, and several sources have this name.
    pub is_ambiguous: bool,
    /// The first row key of the next page.
    pub next: Option<String>,
}

/// The earlier items of a dry run. The next item is tried after them.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Predictions(pub Vec<ItemImport>);

impl Eq for Predictions {}

/// One event or policy from a file.
#[derive(Clone, Debug, PartialEq)]
pub enum SourceItem {
    /// An event, or a scheduling message about one.
    Event {
        /// The file's version.
        incoming: Incoming,
        /// Another UID under which an earlier import may have stored it.
        former_uid: Option<String>,
        /// The calendar to import into. By default, an existing event stays in its calendar.
        calendar: Option<String>,
        /// Whether the file wins over later edits and over an unrelated event with the same UID.
        overwrite: bool,
    },
    /// A policy's payload. It creates the policy or updates it, and never reinstates it. With `fasti:from`, it is one amendment.
    Policy(Object),
    /// A row of the source that the file no longer has.
    Missing {
        /// Its key in [`ImportSourcePage::rows`], or the JSON `[policy ID, day or null]` of an exported row.
        key: String,
        /// Whether to cancel its event or policy.
        cancel: bool,
    },
    /// The choice of columns and sheets as JSON, for the source to remember.
    Mapping(String),
}

/// The result of an [`ItemImport`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ItemImported {
    /// The effect on the calendar.
    pub outcome: SourceOutcome,
    /// Decisions that the user should know about.
    pub warnings: Vec<Warning>,
    /// For each warning that recommends command-line options, by its text.
    pub advice: BTreeMap<String, Advice>,
    /// Whether later edits were kept that `overwrite` would replace.
    pub kept_edits: bool,
    /// The request's predictions, with this item's. Empty unless it was a dry run.
    pub predictions: Predictions,
    /// A policy's standing today before and after the item, at the office that it binds most.
    pub standings: [Option<Standing>; 2],
    /// Whether the item's change awaits approval.
    pub is_pending: bool,
    /// The key under which the source had this row, if its ID changed.
    pub former_key: Option<String>,
    /// The stored event or policy that the item is about. `None` for a new one, and unless the context asks for it.
    pub base: Option<ItemBase>,
}

/// An event or policy, as it was before an item was imported.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ItemBase {
    /// The event's UID.
    pub uid: String,
    /// Changes with each edit, proposal and decision.
    pub revision: String,
}

/// The effect of importing one item.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum SourceOutcome {
    /// It is new.
    Created,
    /// These fields changed.
    Changed(Vec<String>),
    /// It exists and has nothing new.
    Unchanged,
    /// It is outdated, or a message that does not apply.
    Skipped,
    /// It is no longer in the file.
    Missing {
        /// The event's title, start and location, or the policy's ID.
        label: String,
        /// Whether this request canceled it.
        is_canceled: bool,
        /// Whether this request made a cancellation that awaits approval.
        is_pending: bool,
    },
}
