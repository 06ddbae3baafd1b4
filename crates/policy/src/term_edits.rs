//! Turns an edit of a policy's fields into a write-back, so that it merges with concurrent changes like one.
//!
//! Only the fields that differ from a write-back's base are written. Here, the editor supplies both the base and the record as
//! payloads: the values before the edit, and those after it.

use std::collections::BTreeMap;

use fasti_base::error::{CommandError, Object};
use fasti_base::warning::{Warning, WarningKind};
use fasti_events::event::Flat;
use serde_json::Value;

use super::fields::{AMENDMENTS, ID, MEETING, REQUEST, Scope, Term};
use super::outcomes::FieldOutcome;
use super::outcomes::OutcomeKind::NotApplied;
use super::write_back::{ENVELOPE, MergedValue, PAYLOAD};
use super::{BASE, STATUS, amendments, paths};

/// The names in a payload that only Fasti sets.
const CONTROL_FIELDS: [&str; 6] = [ID.name, STATUS, BASE, REQUEST.name, PAYLOAD, ENVELOPE];

const READ_ONLY: &str = "this field is read-only";

/// A quotation starts this many bytes before the first difference.
const QUOTE_CONTEXT_BYTES: usize = 200;
const QUOTE_BYTES_MAX: usize = 1000;

/// The changes of an edit.
pub struct Edited {
    /// The changed fields and the directives. Null clears a field or a key.
    pub record: Object,
    /// The values before the edit, by path.
    pub base: Flat,
    /// The paths that the edit changes.
    pub paths: Vec<String>,
    /// The outcomes of changes to read-only fields.
    pub refused: Vec<FieldOutcome>,
}

impl Edited {
    /// Compares a policy's payload before the edit, `base`, with the one after it, `terms`. `policy` is its ID.
    pub fn between(policy: &str, mut base: Object, terms: Object) -> Result<Self, CommandError> {
        base.retain(|name, _| Term::named(name).is_none_or(|term| term.scope != Scope::Directive));
        let mut record = with_removals(&base, terms);
        record.retain(|name, value| base.get(name).unwrap_or(&Value::Null) != value);

        let mut refused = Vec::new();
        for name in CONTROL_FIELDS {
            let is_changed = |value: Value| name != ID.name || value != policy;
            if record.shift_remove(name).is_some_and(is_changed) {
                refused.push(NotApplied.of(name, Some(READ_ONLY)));
            }
        }

        base.insert(ID.name.into(), policy.into());
        let base = paths::flatten(base)?;
        let changed = paths::flatten(record.clone())?
            .into_iter()
            .filter(|(path, leaf)| !paths::is_directive(path) && base.get(path) != Some(leaf));
        let paths = changed.map(|(path, _)| path).collect();
        Ok(Self { record, base, paths, refused })
    }

    /// Adds the changes between two versions of all amendments, by day.
    pub fn with_amendments(
        mut self,
        before: &Object,
        after: &Object,
    ) -> Result<Self, CommandError> {
        let in_payload =
            |all| Object::from_iter([(AMENDMENTS.name.to_owned(), Value::Object(all))]);
        if !before.is_empty() {
            self.base.extend(paths::flatten(in_payload(before.clone()))?);
        }
        if before == after {
            return Ok(self);
        }

        // A write-back is warned of the amendments that it omits, so the record also has the unchanged ones.
        let mut listed = after.clone();
        for day in before.keys() {
            listed.entry(day).or_insert(Value::Null);
        }
        let record = in_payload(listed);

        let fields = paths::flatten(record.clone())?;
        let changed = fields.into_iter().filter(|(path, leaf)| self.base.get(path) != Some(leaf));
        self.paths.extend(changed.map(|(path, _)| path));
        self.record.extend(record);
        Ok(self)
    }
}

/// The payload on a day, from the `original` one and its amendments by day.
pub fn terms_on(day: &str, original: &Object, all: &Object) -> Object {
    let begun = BTreeMap::from_iter(all.iter().filter(|(from, _)| from.as_str() <= day));
    let mut terms = original.clone();
    for fields in begun.into_values().filter_map(Value::as_object) {
        // A meeting is replaced whole.
        if fields.contains_key(MEETING.name) {
            terms.shift_remove(MEETING.name);
        }
        amendments::merge(&mut terms, fields);
    }
    terms
}

/// The warning for a pending text that differs from the one that its author sent. The author's terms do not show it, so
/// a corrected sentence would otherwise double unnoticed. Other users' pending passages are not quoted.
pub fn pending_merge_warning(merge: &MergedValue) -> Option<Warning> {
    let own = merge.own.as_str()?;
    let result = merge.result.as_str()?;
    if own == result {
        return None;
    }
    let advice = if merge.is_seen {
        format!("it now reads {:?}", quote_difference(result, own))
    } else {
        "review it before it is approved".to_owned()
    };
    Some(Warning::new(
        WarningKind::Merged,
        format!("the pending text of {} also keeps earlier changes; {advice}", merge.name),
    ))
}

/// The part of a text where it begins to differ from another.
fn quote_difference(text: &str, other: &str) -> String {
    let same = text.bytes().zip(other.bytes()).take_while(|(a, b)| a == b).count();
    let start = text.floor_char_boundary(same.saturating_sub(QUOTE_CONTEXT_BYTES));
    let end = text.floor_char_boundary(start + QUOTE_BYTES_MAX);
    let ellipsis = |is_cut| if is_cut { "…" } else { "" };
    format!("{}{}{}", ellipsis(start > 0), &text[start..end], ellipsis(end < text.len()))
}

/// `new` with a null for each key that only `old` has, at any depth. A meeting is replaced whole.
fn with_removals(old: &Object, mut new: Object) -> Object {
    for (name, before) in old {
        let after = new.entry(name).or_insert(Value::Null);
        if let (Value::Object(before), Value::Object(after)) = (before, after)
            && name != MEETING.name
        {
            *after = with_removals(before, std::mem::take(after));
        }
    }
    new
}
