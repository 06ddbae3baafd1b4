//! The node's answers to clients' changes, under `edits` in their user's document.

use std::collections::BTreeMap;

use automerge::transaction::Transactable as _;
use automerge::{Automerge, AutomergeError, ChangeHash, ObjId, ROOT, ReadDoc as _};
use serde_json::{Value, json};

use crate::actors::Author;
use crate::edits::{Authors, Batch};
use crate::history::History;
use crate::json;
use crate::outcomes::{ANSWERS_KEPT, Answer, EditOutcome, FieldResult, OutcomeKind, WriteResult};
use crate::paths::{DAYS, EDITS, FROM};
use crate::update::{Strings, Update};
use crate::versions::Edit;

/// Each field of a write repeats the reason, which can quote a value.
const REASON_BYTES_MAX: usize = 1000;

impl Batch {
    /// The next edit to write. Pass its result to [`Self::record`].
    pub fn next_edit(&self) -> Option<Edit> {
        let mut edit = self.edits.front()?.0.clone();
        // A refused day that is still on the screen is tried again with the other one.
        for day in DAYS {
            if let Some(shown) =
                edit.base.get_mut(day).filter(|shown| edit.terms.get(day) == Some(shown))
            {
                *shown = self.unwritten.written(&edit.policy, day, shown.take());
            }
        }
        // A user can type through invalid values, and the policy then still has their last valid one.
        for name in Vec::from_iter(edit.changed_fields().map(String::from)) {
            let base = edit.base.get(&name).unwrap_or(&Value::Null);
            let written = self.unwritten.written(&edit.policy, &name, base.clone());
            edit.seen.extend((written != *base).then(|| (json::escape(&name), written)));
        }
        Some(edit)
    }

    /// Adds the result of the next edit to the answers.
    pub fn record(&mut self, result: WriteResult) {
        if let Some((edit, (_, authors))) = self.next_edit().zip(self.edits.pop_front()) {
            record_write(self, &authors, &edit, result);
        }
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
    let mut kinds = BTreeMap::new();
    for (name, outcomes) in by_name {
        let is_written = outcomes.iter().any(|stated| stated.outcome != OutcomeKind::NotApplied);
        batch.unwritten.note(edit, &name, is_written && !edit.is_dated());
        let kind = match (is_written, outcomes.iter().any(|stated| stated.pending)) {
            (false, _) => OutcomeKind::NotApplied,
            (true, true) => OutcomeKind::Pending,
            (true, false) => OutcomeKind::Applied,
        };
        kinds.insert(name.clone(), kind);
        batch.report(&authors.of(&name), &json::escape(&name), outcomes);
    }
    batch.written.push((edit.clone(), kinds));
}

/// The changes whose answers a batch displaces.
pub(crate) fn expired(batch: &Batch, history: &History) -> Vec<ChangeHash> {
    let numbers =
        batch.answers.iter().filter_map(|answer| answer.number.checked_sub(ANSWERS_KEPT + 1));
    numbers.map(|number| history.links[history.edits[number]].hash).collect()
}

/// Adds a batch's answers, and removes the expired entries and those that its changes touched.
pub(crate) fn write(
    update: &mut Update<'_, '_>,
    strings: Strings,
    batch: &Batch,
    expired: &[ChangeHash],
) -> Result<(), AutomergeError> {
    let before = *update.size;
    let touched = Vec::from_iter(
        batch.touched.iter().filter(|path| &*path[0] == EDITS).map(|path| path.get(1)),
    );
    // A client's own `edits` goes. If that lost to the node's, other devices keep their answers.
    if touched.contains(&None)
        && let Some((_, ObjId::Id(_, actor, _))) = update.tx.get(ROOT, EDITS)?
        && Author::of(&actor) != Author::Node
    {
        update.set(&ROOT, EDITS, None)?;
    }
    let edits = update.root_map(EDITS)?;
    touched.iter().flatten().try_for_each(|key| update.set(&edits, key, None))?;
    expired.iter().try_for_each(|hash| update.set(&edits, &hash.to_string(), None))?;
    let first_kept = batch.answers.len().saturating_sub(ANSWERS_KEPT);
    let kept = batch.answers.iter().enumerate().skip(first_kept);
    // An app that deletes each answer would never finish if that had an answer too.
    for (_, answer) in kept.filter(|(at, _)| !batch.tidying.contains(at)) {
        let entry = if strings == Strings::Text { shortened(answer) } else { Some(json!(answer)) };
        update.set(&edits, &answer.change, entry.as_ref())?;
    }
    // The change must exist, because clients take its ancestors as answered.
    if update.tx.pending_ops() == 0 {
        update.tx.put(&edits, "", true)?;
        update.tx.delete(&edits, "")?;
    }
    update.size.history = before.history + update.size.total - before.total;
    Ok(())
}

/// The entry in a text document, which repeats only refused values and pending amendments. A keystroke that was folded gets none.
fn shortened(answer: &Answer) -> Option<Value> {
    let mut short = answer.clone();
    short.outcomes.retain(|stated| stated.folded_into.is_none());
    for stated in &mut short.outcomes {
        let is_pending_amendment = stated.pending && stated.from.is_some();
        stated
            .value
            .take_if(|_| stated.outcome != OutcomeKind::NotApplied && !is_pending_amendment);
    }
    let is_folded = short.outcomes.is_empty() && !answer.outcomes.is_empty();
    (!is_folded || !short.warnings.is_empty()).then(|| json!(short))
}

/// The answer to a change, if the document still has it.
pub(crate) fn find(document: &Automerge, hash: &ChangeHash) -> Option<Answer> {
    let change = hash.to_string();
    let entry = json::read(document, &[EDITS, &change], &document.get_heads())?.ok()?;
    Some(Answer { change, ..serde_json::from_value(entry).ok()? })
}
