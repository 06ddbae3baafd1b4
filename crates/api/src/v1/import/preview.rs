//! The entity tag of a preview, by which an import applies only what its user saw.
//!
//! A report names the fields that change, but not their values. The tag therefore also covers the revision of each event that the
//! import would change. A colleague's edit of any other event leaves it as it is.

use std::collections::BTreeMap;

use fasti_base::person::Tag;
use fasti_import::Report;
use fasti_model::command::{ItemImported, SourceOutcome};
use serde_json::json;

/// The revisions of the stored events that a dry run would change, by UID.
#[derive(Default)]
pub(super) struct Bases(BTreeMap<String, String>);

impl Bases {
    pub(super) fn add(&mut self, item: &ItemImported) {
        let is_changed = match item.outcome {
            SourceOutcome::Changed(_) => true,
            SourceOutcome::Missing { is_canceled, is_pending, .. } => is_canceled || is_pending,
            SourceOutcome::Created | SourceOutcome::Unchanged | SourceOutcome::Skipped => false,
        };
        if !is_changed {
            return;
        }

        let Some(base) = &item.base else { return };
        // A later item about the same event sees the predicted result of the first.
        self.0.entry(base.uid.clone()).or_insert_with(|| base.revision.clone());
    }

    /// The tag of the dry run that has this report.
    pub(super) fn etag(&self, report: &Report) -> String {
        let counts = [
            report.created,
            report.changed,
            report.skipped,
            report.problems.len(),
            report.pending,
            report.canceled,
            report.pending_cancellations,
            report.into_force,
            report.out_of_force,
        ];
        let shown = json!([counts, report.unconfirmed, self.0]);
        hex::encode(Tag::of(&shown.to_string()).0)
    }
}
