//! Keeps a list's new row from overwriting another office's or another list's policy that has the same ID.
//!
//! For example, the spreadsheet of ordinances has supplied "12: Parking" from March 1. The spreadsheet of resolutions is then
//! imported, with "12: Budget" from May 1. Both the title and the first day differ, so that row is skipped, and recorded as
//! foreign: it matched a policy that is not its own.

use std::collections::BTreeMap;

use fasti_base::error::Object;
use fasti_calendar::reader::Remedy;
use fasti_model::RowStatus;
use fasti_policy::fields::Term;
use fasti_policy::timeline::Standing;
use fasti_state::calendars::imports::SourceRow;
use serde_json::Value;

use super::row::PolicyRow;
use crate::handlers::external::file_import::lifecycle;
use crate::handlers::external::file_import::notes::Notes;
use crate::handlers::external::file_import::source::other_office;
use crate::transaction::Transaction;

/// Signs that a row may be another policy with the same ID. They must be read before the row's unchanged cells are dropped.
pub(super) struct Clues {
    /// The row has ended, and started before the stored policy.
    is_older: bool,
    /// Both the row and the policy have a title.
    has_titles: bool,
    /// The row has a first day, and an import has already supplied the policy.
    is_other_list: bool,
    /// The row has a later first day, which would begin an amendment. The caller sets this when it drops that cell.
    pub(super) is_new_version: bool,
}

impl Clues {
    /// `event`, `title` and the `original` terms are those of the stored policy.
    pub(super) fn of(
        tx: &Transaction<'_>,
        row: &PolicyRow<'_>,
        event: &Object,
        title: &str,
        original: &Object,
    ) -> Self {
        let context = row.source.context;
        let is_over = row.has_ended || context.status == Some(RowStatus::Ended);
        // A policy without a title shows its ID.
        let policy_has_title = original.get("policy_id").and_then(Value::as_str) != Some(title);
        Self {
            is_older: is_over && lifecycle::starts_earlier(&row.cells, event),
            has_titles: row.cells.contains_key("title") && policy_has_title,
            // Two lists can have the same numbers and dates, as the ordinances and resolutions of one meeting do.
            is_other_list: context.first_source.is_none()
                && row.cells.contains_key("start_date")
                && !tx.calendars().imports().sources(&row.recorded.uid).is_empty(),
            is_new_version: false,
        }
    }
}

/// Names the office or source whose policy the row would change. `row.cells` must have only its changes to the `current` fields.
pub(super) fn other_owner(
    tx: &Transaction<'_>,
    row: &PolicyRow<'_>,
    clues: &Clues,
    current: &Object,
) -> Option<String> {
    let has_changes = !row.cells.is_empty();
    match other_office(tx, &row.recorded.uid) {
        Some(office) if has_changes => Some(office),
        _ if is_unrelated(row, clues, current) => Some("another source".into()),
        _ => None,
    }
}

/// Reports that the row is skipped, and records it as foreign, so that the rows of its amendments are skipped too.
pub(super) fn skip_as_foreign(
    tx: &mut Transaction<'_>,
    row: &PolicyRow<'_>,
    title: &str,
    owner: &str,
    notes: &mut Notes,
) {
    let foreign = SourceRow { is_foreign: true, baseline: BTreeMap::new(), ..row.recorded.clone() };
    row.source.record(tx, &row.key, foreign);

    notes.policy = None;
    let cause = format!("skipped: the policy with this ID, {title:?}, belongs to {owner}");
    let options = "keep both with --id-prefix TEXT, or replace it with --overwrite";
    let reason = notes.advise(&cause, Remedy::IdPrefix, options);
    notes.skip(reason);
}

/// Whether the row looks like another policy than the one with the `current` fields.
fn is_unrelated(row: &PolicyRow<'_>, clues: &Clues, current: &Object) -> bool {
    if row.recorded.amendment.is_some() {
        return row.is_original_foreign;
    }
    // An archive lists the version that the policy has replaced.
    if clues.is_older && row.standing_before.is_some_and(Standing::binds) {
        return true;
    }

    // A new title alone, or a new first day alone, is an ordinary correction.
    let changes = &row.cells;
    let has_other_start = changes.contains_key("start_date");
    if clues.has_titles {
        let has_other_title = changes.contains_key("title");
        let has_other_clue = has_other_start || clues.is_other_list || clues.is_new_version;
        return has_other_title && has_other_clue;
    }

    // Without titles to compare, a column that the policy lacks points to another list.
    let is_new_custom_field =
        |name: &String| Term::named(name).is_none() && !current.contains_key(name);
    has_other_start && changes.keys().any(is_new_custom_field)
}
