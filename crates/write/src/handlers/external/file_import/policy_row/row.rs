//! A policy's row during its import: finds its policy, and loads what earlier imports recorded about it.
//!
//! This node records a [`SourceRow`] with a baseline for each row of a source. A row describes one [`Period`] of a policy: its
//! original terms, its current ones, or an amendment. A row is recorded as foreign if its ID matched a policy that the source does
//! not own.

use std::collections::BTreeMap;

use fasti_base::error::{CommandError, Object, invalid};
use fasti_base::person::Tag;
use fasti_base::warning::{Warning, WarningKind};
use fasti_calendar::reader::Remedy;
use fasti_model::RowStatus;
use fasti_policy as policy;
use fasti_policy::fields::REVIEW;
use fasti_policy::marks::DRAFT;
use fasti_policy::timeline::Standing;
use fasti_state::calendars::imports::SourceRow;
use fasti_state::rules::meetings;
use serde_json::{Value, json};

use crate::handlers::external::file_import::notes::{AffectedPolicy, Notes};
use crate::handlers::external::file_import::period::Period;
use crate::handlers::external::file_import::source::{Source, amendment_key};
use crate::handlers::external::file_import::store::original_terms;
use crate::handlers::external::file_import::{changed_ids, destroyed, lifecycle, policy_cells};
use crate::handlers::stored::{former_fields, written_dates};
use crate::transaction::Transaction;

const NO_ORIGINAL: &str = "no such policy to amend; add a row with its original terms, and leave \"Amended from\" empty there";
const NOT_FROM_EXPORT: &str = "no such policy, and a status export cannot add one, because spreadsheets turn IDs such as 007 \
                               into numbers; use the policy workbook";
const NOT_FROM_WORKBOOK: &str = "no such policy, and an exported row only edits the policy that it came from; to copy policies \
                                 to another network, save the sheet as CSV and import that";

/// A policy's row during its import.
pub(super) struct PolicyRow<'a> {
    pub(super) source: &'a Source<'a>,
    /// The policy's ID, followed by the day if the row is an amendment.
    pub(super) key: String,
    /// The row as of its last import. For a new row, the baseline is empty. `uid` is always the policy to write.
    pub(super) recorded: SourceRow,
    /// At first, the cells that have a value. The import turns them into the payload of a publication, and then takes them.
    pub(super) cells: Object,
    /// The fields whose cells are empty, and that can be cleared. [`Self::load_baseline`] sets them.
    pub(super) empty: Vec<String>,
    pub(super) period: Period,
    /// Whether the policy bound an office before the import. `None` if it did not exist.
    pub(super) standing_before: Option<Standing>,
    /// Whether the row's last day has passed.
    pub(super) has_ended: bool,
    /// Whether the source's row for the original terms is foreign.
    pub(super) is_original_foreign: bool,
    /// Whether the user's options or an earlier import show that the row means the stored policy.
    pub(super) means_stored_policy: bool,
}

impl<'a> PolicyRow<'a> {
    /// Finds the row's policy and period. `None` if the row is skipped.
    pub(super) fn load(
        tx: &Transaction<'_>,
        source: &'a Source<'a>,
        mut cells: Object,
        notes: &mut Notes,
    ) -> Result<Option<Self>, CommandError> {
        let context = source.context;
        let id = cells.get("policy_id").and_then(Value::as_str).unwrap_or_default().to_owned();
        let Some(mut recorded) = find_policy(tx, source, &id, &cells, notes)? else {
            return Ok(None);
        };
        meetings::check_visible(tx.state(), tx.actor(), &recorded.uid)?;

        let today = tx.calendars().today();
        let standing_before = lifecycle::standing(tx, &recorded.uid);
        let period = Period::take(&mut cells, &context.empty, today)?;
        notes.note_base(tx.state(), &recorded.uid);
        notes.policy = Some(AffectedPolicy { uid: recorded.uid.clone(), standing_before });
        if let Some(status) = context.status
            && let Some(reason) = lifecycle::refusal(tx, status, &cells, period, standing_before)
        {
            let cause = format!("skipped for its status: {reason}");
            let options = "--status VALUE=current imports it as it is";
            let reason = notes.advise(&cause, Remedy::IgnoreStatus, options);
            notes.skip(reason);
            return Ok(None);
        }

        // Each amendment is recorded as a row of its own.
        let is_original_foreign = recorded.is_foreign;
        let mut key = id;
        if let Some(day) = period.amendment() {
            key = amendment_key(&key, &day);
            let amendment_row = source.row(tx, &key).unwrap_or_default();
            recorded = SourceRow { uid: recorded.uid, amendment: Some(day), ..amendment_row };
        }

        let is_from_export = context.update_only || context.exported.is_some();
        let was_imported = !recorded.baseline.is_empty();
        Ok(Some(Self {
            source,
            key,
            has_ended: lifecycle::has_ended(&cells, today),
            means_stored_policy: context.overwrites || is_from_export || was_imported,
            recorded,
            cells,
            empty: Vec::new(),
            period,
            standing_before,
            is_original_foreign,
        }))
    }

    /// Loads the baseline that the cells are compared with, and finds the empty cells.
    pub(super) fn load_baseline(&mut self, tx: &Transaction<'_>) {
        let Self { source, key, recorded, cells, empty, .. } = self;
        let context = source.context;

        // A later edition of the list may have been imported under another name.
        if let Some(latest) = source.latest_row(tx, key)
            && latest.uid == recorded.uid
        {
            recorded.baseline = latest.baseline;
        }
        policy_cells::adopt_export(context, cells, &mut recorded.baseline);

        *empty = policy_cells::empty(context, &recorded.baseline);
        if let Some(original) = original_terms(tx, &recorded.uid) {
            former_fields::add_cells(context, &original, &recorded.baseline, cells, empty);
            written_dates::restore(context, &original, &recorded.baseline, cells);
        }
    }

    /// Ignores the empty cells of fields that need a value, such as the title. Warns only in the import that first finds one empty.
    pub(super) fn keep_required_fields(
        &mut self,
        next_baseline: &BTreeMap<Tag, Tag>,
        warnings: &mut Vec<Warning>,
    ) {
        for name in self.empty.extract_if(.., |name| !self.period.can_clear(name)) {
            let field = Tag::of(&name);
            let before = self.recorded.baseline.get(&field);
            let is_newly_empty = before.is_some() && before != next_baseline.get(&field);
            if is_newly_empty {
                warnings.push(Warning::new(
                    WarningKind::ValueKept,
                    format!("{name} keeps its value, because it cannot be empty"),
                ));
            }
        }
    }

    /// Makes the cells the payload of a new policy.
    pub(super) fn prepare_start(&mut self) -> Result<(), CommandError> {
        let context = self.source.context;
        if self.recorded.amendment.is_some() {
            return Err(invalid("policy_id", NO_ORIGINAL));
        }
        if context.update_only {
            return Err(invalid("policy_id", NOT_FROM_EXPORT));
        }

        self.cells.retain(|_, cell| !policy::cells::is_unset("", cell));
        if context.status == Some(RowStatus::Draft) {
            self.cells.insert(REVIEW.name.to_owned(), json!(DRAFT));
        }
        Ok(())
    }
}

/// The recorded row for a policy's ID, or a new one, with the UID to write. `None` if the row is skipped.
fn find_policy(
    tx: &Transaction<'_>,
    source: &Source<'_>,
    id: &str,
    cells: &Object,
    notes: &mut Notes,
) -> Result<Option<SourceRow>, CommandError> {
    let exists = |uid: &str| original_terms(tx, uid).is_some();
    let recorded = source.row(tx, id).filter(|row| exists(&row.uid));
    let mut row =
        recorded.unwrap_or_else(|| SourceRow { uid: policy::uid(id), ..SourceRow::default() });
    if exists(&row.uid) {
        return Ok(Some(row));
    }

    // Release 0.2 may have read another ID from the same cell.
    if let Some(former) = &source.context.former_id
        && exists(&policy::uid(former))
        && source.keeps_former_id(id, former)?
    {
        row.uid = policy::uid(former);
        return Ok(Some(row));
    }

    // The policy is new, unless it was destroyed or its ID has changed.
    let new_row = destroyed::Row { source, key: id, uid: &row.uid };
    if let Some(reason) =
        destroyed::policy_refusal(tx, new_row, cells, source.context.overwrites, notes)?
    {
        notes.skip(reason);
        return Ok(None);
    }
    if source.context.exported.is_some() {
        return Err(invalid("policy_id", NOT_FROM_WORKBOOK));
    }
    if let Some(former) = changed_ids::of_policy(tx, source, id, cells)? {
        row.uid = former.uid;
        notes.former_key = former.key_fingerprint;
    }
    Ok(Some(row))
}
