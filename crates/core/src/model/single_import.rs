//! The import of one item without a source. Embedding programs construct and match these types, so they cannot grow.

use fasti_base::error::Object;
use fasti_calendar::merge::Incoming;

use super::file_import::{Predictions, SourceItem, SourceOutcome};
use super::frozen::{SourceImport, SourceImported};

requests! {
    /// Import one event or policy from a file.
    FileImport(FileImport) for Office;
}

/// Imports one event or policy from a file.
#[derive(Clone, Debug, PartialEq)]
pub struct FileImport {
    /// The event or policy.
    pub item: Box<FileItem>,
    /// Whether to return the result without writing it.
    pub dry_run: bool,
    /// For a dry run, the [`FileImported::predictions`] of the previous item about the same UID.
    pub predictions: Predictions,
}

/// One event or policy from a file.
#[derive(Clone, Debug, PartialEq)]
pub enum FileItem {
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
    /// A policy's payload. It creates the policy or updates it, and never reinstates it.
    Policy(Object),
}

/// The result of a [`FileImport`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct FileImported {
    /// The effect on the calendar.
    pub outcome: ImportOutcome,
    /// Decisions that the user should know about.
    pub warnings: Vec<String>,
    /// Whether later edits were kept that `overwrite` would replace.
    pub kept_edits: bool,
    /// The request's predictions, with this item's. Empty unless it was a dry run.
    pub predictions: Predictions,
}

/// The effect of importing one item.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ImportOutcome {
    /// It is new.
    Created,
    /// These fields changed.
    Changed(Vec<String>),
    /// It exists and has nothing new.
    Unchanged,
    /// It is outdated, or a message that does not apply.
    Skipped,
}

impl From<FileImport> for SourceImport {
    fn from(FileImport { item, dry_run, predictions }: FileImport) -> Self {
        let item = match *item {
            FileItem::Event { incoming, former_uid, calendar, overwrite } => {
                SourceItem::Event { incoming, former_uid, calendar, overwrite }
            }
            FileItem::Policy(payload) => SourceItem::Policy(payload),
        };
        Self { item: Box::new(item), dry_run, predictions, context: Box::default() }
    }
}

impl From<SourceImported> for FileImported {
    fn from(
        SourceImported { outcome, warnings, kept_edits, predictions, .. }: SourceImported,
    ) -> Self {
        let outcome = match outcome {
            SourceOutcome::Created => ImportOutcome::Created,
            SourceOutcome::Changed(fields) => ImportOutcome::Changed(fields),
            SourceOutcome::Unchanged => ImportOutcome::Unchanged,
            SourceOutcome::Skipped | SourceOutcome::Missing { .. } => ImportOutcome::Skipped,
        };
        Self { outcome, warnings, kept_edits, predictions }
    }
}
