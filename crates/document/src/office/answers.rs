//! The node's answers to clients' changes, under `edits` in their user's document.
//!
//! A [`Batch`] is a group of unanswered changes, interpreted as [`Edit`]s: writes to one policy each. The caller writes
//! each edit to the log and records its result here. Each change then gets an [`Answer`], with an outcome for each
//! field that it touched. [`write()`] adds the answers to the document.

use std::collections::BTreeMap;

use automerge::transaction::Transactable as _;
use automerge::{Automerge, AutomergeError, ChangeHash, ObjId, ROOT, ReadDoc as _};
use serde_json::{Value, json};

use super::actors::Author;
use super::edits::{Batch, FieldChanges, RecordedEdit};
use super::history::History;
use super::outcomes::{ANSWERS_KEPT, Answer, EditOutcome, FieldResult, OutcomeKind, WriteResult};
use super::update::{Strings, Update};
use super::versions::Edit;
use crate::json;
use crate::paths::{DAYS, EDITS, FROM};

/// Each field of a write repeats the reason, which can quote a value.
const REASON_BYTES_MAX: usize = 1000;

impl Batch {
    /// The next edit to write. Pass its result to [`Self::record`].
    pub fn next_edit(&self) -> Option<Edit> {
        let mut edit = self.queued.front()?.edit.clone();

        // A user moves a policy from March to May. The new first day is refused, because it follows the old last day, but stays
        // on the screen. When they set the last day, the first day must count as changed too.
        for day in DAYS {
            if let Some(shown) = edit.base.get_mut(day)
                && edit.terms.get(day) == Some(&*shown)
            {
                *shown = self.unwritten.written(&edit.policy, day, shown.take());
            }
        }

        // A user can type through invalid values, and the policy then still has their last valid one.
        for name in Vec::from_iter(edit.changed_fields().map(String::from)) {
            let base = edit.base.get(&name).unwrap_or(&Value::Null);
            let written = self.unwritten.written(&edit.policy, &name, base.clone());
            if written != *base {
                edit.seen.push((json::escape(&name), written));
            }
        }
        Some(edit)
    }

    /// Adds the result of the next edit to the answers.
    pub fn record(&mut self, result: WriteResult) {
        let Some(edit) = self.next_edit() else { return };
        let Some(queued) = self.queued.pop_front() else { return };
        record_write(self, &queued.changes, &edit, result);
    }
}

/// Distributes the result of one write among the answers of the changes behind it.
fn record_write(batch: &mut Batch, changes: &FieldChanges, edit: &Edit, result: WriteResult) {
    let (fields, is_pending) = match result {
        WriteResult::Written { fields, is_pending, warnings } => {
            let last = edit.changed_fields().flat_map(|name| changes.of(name)).max();
            batch.answers[last.unwrap_or(changes.last)].warnings.extend(warnings);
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
            for (part, result) in edit.parts().iter().zip(results) {
                record_write(batch, changes, part, result);
            }
            return;
        }
    };

    let mut kinds = BTreeMap::new();
    for (name, outcomes) in outcomes_by_name(edit, fields, is_pending) {
        let kind = overall_kind(&outcomes);
        let is_in_todays_terms = kind != OutcomeKind::NotApplied && !edit.is_dated();
        batch.unwritten.note(edit, &name, is_in_todays_terms);
        batch.report(&changes.of(&name), &json::escape(&name), outcomes);
        kinds.insert(name, kind);
    }
    batch.recorded.push(RecordedEdit { edit: edit.clone(), outcomes: kinds });
}

/// Groups a write's outcomes by top-level field. For example, `limits/meals` and `limits/hotel` are under `limits`.
fn outcomes_by_name(
    edit: &Edit,
    fields: Vec<FieldResult>,
    is_write_pending: bool,
) -> BTreeMap<String, Vec<EditOutcome>> {
    let from = edit.terms.get(FROM).and_then(Value::as_str);
    let from = from.filter(|day| day.len() <= "YYYY-MM-DD".len());

    let mut by_name = BTreeMap::<_, Vec<_>>::new();
    for FieldResult { field, outcome: kind, reason } in fields {
        let pending = match kind {
            OutcomeKind::Pending => true,
            OutcomeKind::Conflict => is_write_pending,
            OutcomeKind::Applied | OutcomeKind::NotApplied => false,
        };
        let outcome = EditOutcome {
            value: edit.value(&field),
            reason,
            from: from.map(String::from),
            pending,
            ..EditOutcome::new(Some(&edit.policy), &field, kind)
        };
        by_name.entry(json::first_key(&field)).or_default().push(outcome);
    }
    by_name
}

/// What happened to a top-level field as a whole. It counts as written if any part of it was.
fn overall_kind(outcomes: &[EditOutcome]) -> OutcomeKind {
    if outcomes.iter().all(|part| part.outcome == OutcomeKind::NotApplied) {
        OutcomeKind::NotApplied
    } else if outcomes.iter().any(|part| part.pending) {
        OutcomeKind::Pending
    } else {
        OutcomeKind::Applied
    }
}

/// The older changes whose answers make room for those of a batch, because only [`ANSWERS_KEPT`] are kept.
pub(crate) fn expired(batch: &Batch, history: &History) -> Vec<ChangeHash> {
    let mut expired = Vec::new();
    for answer in &batch.answers {
        // Answers are numbered from 1.
        if let Some(index) = answer.number.checked_sub(ANSWERS_KEPT + 1) {
            let position = history.edits[index];
            expired.push(history.links[position].hash);
        }
    }
    expired
}

/// Adds a batch's answers, and removes the expired entries and those that its changes touched.
pub(crate) fn write(
    update: &mut Update<'_, '_>,
    strings: Strings,
    batch: &Batch,
    expired: &[ChangeHash],
) -> Result<(), AutomergeError> {
    let before = *update.size;

    let edits = remove_client_entries(update, batch)?;
    for hash in expired {
        update.set(&edits, &hash.to_string(), None)?;
    }

    let first_kept = batch.answers.len().saturating_sub(ANSWERS_KEPT);
    for (index, answer) in batch.answers.iter().enumerate().skip(first_kept) {
        // An app that deletes each answer would never finish if that had an answer too.
        if batch.tidying.contains(&index) {
            continue;
        }
        let entry = match strings {
            Strings::Text => shortened(answer),
            Strings::Scalar => Some(json!(answer)),
        };
        update.set(&edits, &answer.change, entry.as_ref())?;
    }

    // The change must exist, because clients take its ancestors as answered.
    if update.tx.pending_ops() == 0 {
        update.tx.put(&edits, "", true)?;
        update.tx.delete(&edits, "")?;
    }

    // Answers count as history, and not as current values.
    update.size.history = before.history + update.size.total - before.total;
    Ok(())
}

/// Removes everything that a batch's changes wrote under `edits`, and returns that map.
fn remove_client_entries(
    update: &mut Update<'_, '_>,
    batch: &Batch,
) -> Result<ObjId, AutomergeError> {
    let touched = Vec::from_iter(batch.touched.iter().filter(|path| &*path[0] == EDITS));

    // Remove an `edits` that a client created. If it lost to the node's, other devices keep their answers.
    let is_map_replaced = touched.iter().any(|path| path.len() == 1);
    if is_map_replaced
        && let Some((_, ObjId::Id(_, actor, _))) = update.tx.get(ROOT, EDITS)?
        && Author::of(&actor) != Author::Node
    {
        update.set(&ROOT, EDITS, None)?;
    }

    let edits = update.root_map(EDITS)?;
    for key in touched.iter().filter_map(|path| path.get(1)) {
        update.set(&edits, key, None)?;
    }
    Ok(edits)
}

/// The entry in a text document, which repeats only refused values and pending amendments.
/// `None` for a keystroke that was folded into a later change, unless it has warnings.
fn shortened(answer: &Answer) -> Option<Value> {
    let mut short = answer.clone();
    short.outcomes.retain(|field| field.folded_into.is_none());
    for field in &mut short.outcomes {
        let is_refused = field.outcome == OutcomeKind::NotApplied;
        let is_pending_amendment = field.pending && field.from.is_some();
        if !is_refused && !is_pending_amendment {
            field.value = None;
        }
    }

    let is_folded = short.outcomes.is_empty() && !answer.outcomes.is_empty();
    if is_folded && short.warnings.is_empty() {
        return None;
    }
    Some(json!(short))
}

/// The answer to a change, if the document still has it.
pub(crate) fn find(document: &Automerge, hash: &ChangeHash) -> Option<Answer> {
    let change = hash.to_string();
    let entry = json::read(document, &[EDITS, &change], &document.get_heads())?.ok()?;
    Some(Answer { change, ..serde_json::from_value(entry).ok()? })
}
