//! Lists the values that the author of an edit of terms has seen. Replacing such a value is not a conflict.
//!
//! Each value is listed with its `target`, the payload path that the edit writes. That is the field's name, or its path in an
//! amendment if the edit applies from a given day.
//!
//! A merge of seen values counts as seen too. For example, Ana has seen the stored text "Pay 7. Ask HR.", and then sent
//! "Pay 5. Ask IT." from an older base. Fasti stored their merge, "Pay 7. Ask IT." If her next edit arrives before she has seen that
//! result, it still overlooks nothing.

use std::collections::BTreeMap;

use fasti_events::event::{Leaf, LeafExt as _, unflatten};
use fasti_policy::fields::FROM;
use fasti_policy::term_edits::Edited;
use fasti_policy::write_back::{History as _, record_of};
use fasti_policy::{self as policy, PolicyEvent, amendments, marks, paths};
use fasti_replication::log::graph::Index;
use fasti_replication::statement::annotation::Annotation;
use fasti_state::calendars::documents::edit_of;
use fasti_state::rules::history;
use serde_json::Value;

use super::earlier_values::Earlier;
use crate::transaction::Transaction;

/// The limit on the latest edits in which merges of seen values are found.
const MERGES_MAX: usize = 32;

/// A target and a value, as [`fasti_policy::write_back::Base::seen`] lists them. Null stands for an absent field.
type SeenValue = (String, Value);

/// One edit's write of one field.
struct FieldWrite {
    at: Index,
    /// `None` if the edit removed the field.
    stored: Option<Leaf>,
    /// The value that the author sent, if the stored one is a merge of it.
    sent: Option<Leaf>,
}

/// The values of the changed fields in the edit's base, in their stored form.
pub(super) fn stated(
    tx: &Transaction<'_>,
    publication: &PolicyEvent,
    edited: &Edited,
) -> Vec<SeenValue> {
    let from = edited.record.get(FROM.name).and_then(Value::as_str).and_then(policy::parse_day);
    let history = Earlier::new(tx, publication, &edited.base);

    let mut all = Vec::new();
    for path in &edited.paths {
        let (_, field) = paths::split(path);

        // An edit that replaces the object `limits` has seen its members, such as `limits/meals`, and not its absence.
        let prefix = format!("{path}/");
        let members: Vec<&String> = marks::under(&edited.base, &prefix).collect();
        for member in &members {
            all.push((paths::target(member, from), edited.base[*member].to_json()));
        }

        if members.is_empty() {
            let in_base = edited.base.get(path).map_or(Value::Null, Leaf::to_json);
            let stored = Leaf::of(&in_base).and_then(|leaf| history.stored_form(field, &leaf));
            all.push((paths::target(path, from), stored.unwrap_or(in_base)));
        }
    }
    all
}

/// The latest stored values that only merge `seen` values with each other.
pub(super) fn merges(tx: &Transaction<'_>, uid: &str, seen: &[SeenValue]) -> Vec<SeenValue> {
    let by_path = latest_writes(tx, uid);
    by_path.iter().filter_map(|(path, writes)| merge_of_seen(tx, uid, path, writes, seen)).collect()
}

/// The writes of the policy's latest edits by stored path, newest first.
fn latest_writes(tx: &Transaction<'_>, uid: &str) -> BTreeMap<String, Vec<FieldWrite>> {
    let log = tx.log();
    let mut by_path = BTreeMap::<String, Vec<FieldWrite>>::new();
    for at in history::edits(tx.state(), uid).into_iter().rev().take(MERGES_MAX) {
        let mut notes = Annotation::read(log.graph(), at).fields;
        for (path, stored) in edit_of(log.graph(), at).into_iter().flat_map(|edit| edit.fields) {
            let sent = notes.remove(&path).and_then(|note| note.own);
            by_path.entry(path).or_default().push(FieldWrite { at, stored, sent });
        }
    }
    by_path
}

/// The newest of one field's `writes`, if everything that went into it was seen.
fn merge_of_seen(
    tx: &Transaction<'_>,
    uid: &str,
    path: &str,
    writes: &[FieldWrite],
    seen: &[SeenValue],
) -> Option<SeenValue> {
    let (_, field) = amendments::locate(path)?;
    let is_seen = |leaf: &Leaf| target_of(seen, field, &leaf.to_json()).is_some();

    // The latest writes must all be merges of a sent value that the author has seen.
    let count = writes.iter().take_while(|write| write.sent.as_ref().is_some_and(is_seen)).count();
    let merges = &writes[..count];
    let newest = merges.first()?;
    let oldest = merges.last()?;

    // The author must also have seen what those were merged with: one of the results, or the value before them all.
    let has_seen_other_side = merges.iter().any(|write| write.stored.as_ref().is_some_and(is_seen))
        || value_before(tx, uid, path, oldest.at).is_some_and(|leaf| is_seen(&leaf));
    if !has_seen_other_side {
        return None;
    }

    let target = target_of(seen, field, &newest.sent.as_ref()?.to_json())?;
    let result = newest.stored.as_ref()?.to_json();
    Some((target.to_owned(), result))
}

/// The target under which the author has seen this value of a field, in any period.
fn target_of<'a>(seen: &'a [SeenValue], field: &str, value: &Value) -> Option<&'a str> {
    let (target, _) = seen.iter().find(|(target, seen_value)| {
        let (_, name) = paths::split(target);
        name == field && seen_value == value
    })?;
    Some(target)
}

/// The value at a stored path just before an edit. It is computed, because it can be a merge of concurrent edits that no entry has.
fn value_before(tx: &Transaction<'_>, uid: &str, path: &str, edit: Index) -> Option<Leaf> {
    let (day, field) = amendments::locate(path)?;
    let mut fields = history::fields_at(tx.state(), uid, |at| at < edit)?;
    if let Some(leaf) = fields.remove(path) {
        return Some(leaf);
    }

    // A field that is new to an amendment was merged with the preceding period's value.
    let event = unflatten(&fields);
    record_of(&amendments::on(&event, day), &event).remove(field)
}
