//! The node's answers to clients' changes, under `edits` in their user's branch.

use std::collections::BTreeMap;

use automerge::transaction::{Transactable as _, Transaction};
use automerge::{Automerge, AutomergeError, ChangeHash};
use serde_json::{Value, json};

use crate::branch::{Branch, UNANSWERED_MAX};
use crate::edits::{Authors, Batch};
use crate::json::{self, Size};
use crate::outcomes::{Answer, EditOutcome, FieldResult, OutcomeKind, WriteResult};
use crate::paths::{EDITS, FROM};
use crate::shared::root_map;
use crate::versions::Edit;

/// The number of answers that `edits` keeps.
const ANSWERS_KEPT: usize = UNANSWERED_MAX;
/// Each field of a write repeats the reason, which can quote a value.
const REASON_BYTES_MAX: usize = 1000;

/// Adds the results of a batch's writes to its answers.
pub(crate) fn record(batch: &mut Batch, results: Vec<WriteResult>) {
    let writes =
        std::mem::take(&mut batch.edits).into_iter().zip(std::mem::take(&mut batch.authors));
    for ((edit, authors), result) in writes.zip(results) {
        record_write(batch, &authors, &edit, result);
    }
}

fn record_write(batch: &mut Batch, authors: &Authors, edit: &Edit, result: WriteResult) {
    let (fields, is_pending) = match result {
        WriteResult::Written { fields, is_pending, warnings } => {
            let last = edit.changed_fields().flat_map(|name| authors.of(name)).max();
            batch.answers[last.unwrap_or(authors.last)].warnings.extend(warnings);
            (fields, is_pending)
        }
        WriteResult::Refused(mut reason) => {
            reason.truncate(reason.floor_char_boundary(REASON_BYTES_MAX));
            let refused = |name| FieldResult {
                field: json::escape(name),
                outcome: OutcomeKind::NotApplied,
                reason: Some(reason.clone()),
            };
            (edit.changed_fields().map(refused).collect(), false)
        }
        WriteResult::Parts(results) => {
            return edit
                .parts()
                .iter()
                .zip(results)
                .for_each(|(part, result)| record_write(batch, authors, part, result));
        }
    };
    let from = edit.terms.get(FROM).and_then(Value::as_str);
    let from = from.filter(|day| day.len() <= "YYYY-MM-DD".len()).map(String::from);
    let mut by_name = BTreeMap::<_, Vec<_>>::new();
    for FieldResult { field, outcome, reason } in fields {
        let pending =
            outcome == OutcomeKind::Pending || is_pending && outcome == OutcomeKind::Conflict;
        let stated = EditOutcome::new(Some(&edit.policy), &field, outcome);
        let stated = EditOutcome {
            value: edit.value(&field),
            reason,
            from: from.clone(),
            pending,
            ..stated
        };
        by_name.entry(json::first_key(&field)).or_default().push(stated);
    }
    for (name, outcomes) in by_name {
        batch.report(&authors.of(&name), &json::escape(&name), outcomes);
    }
}

/// Adds a batch's answers, and removes the entries that its changes touched.
pub(crate) fn write(
    tx: &mut Transaction<'_>,
    batch: &Batch,
    branch: &Branch,
) -> Result<(), AutomergeError> {
    let size = &mut Size::default();
    for path in batch.touched.iter().filter(|path| &*path[0] == EDITS) {
        json::remove(tx, size, path)?;
    }
    let edits = root_map(tx, EDITS)?;
    for (at, answer) in batch.answers.iter().enumerate() {
        if batch.tidying.contains(&at) {
            // An app that deletes each answer would never finish. The reply still needs an operation.
            tx.put(&edits, &answer.change, true)?;
            tx.delete(&edits, &answer.change)?;
        } else {
            json::set(tx, size, &edits, &answer.change, Some(&json!(answer)))?;
        }
        if let Some(expired) = answer.number.checked_sub(ANSWERS_KEPT + 1) {
            let hash = branch.changes[branch.edits[expired]].change.hash();
            json::set(tx, size, &edits, &hash.to_string(), None)?;
        }
    }
    Ok(())
}

/// Sets or removes `edits.stopped`.
pub(crate) fn set_stopped(
    tx: &mut Transaction<'_>,
    value: Option<&Value>,
) -> Result<(), AutomergeError> {
    let edits = root_map(tx, EDITS)?;
    json::set(tx, &mut Size::default(), &edits, "stopped", value)
}

/// The answer to a change, if the view still has it.
pub(crate) fn find(view: &Automerge, hash: &ChangeHash) -> Option<Answer> {
    let change = hash.to_string();
    let entry = json::read(view, &[EDITS, &change], &view.get_heads())?.ok()?;
    Some(Answer { change, ..serde_json::from_value(entry).ok()? })
}
