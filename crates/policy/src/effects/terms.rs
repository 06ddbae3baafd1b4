//! Compares the *terms* (fields) of two versions of a policy, day by day.
//!
//! A field has an original value, and *amendments* change it from given days on. A [`Change`] is a run of days on which the
//! versions give it different values. Each array of two holds the old version and the new one.

use std::collections::{BTreeMap, BTreeSet};

use fasti_base::error::Object;
use jiff::civil::Date;
use serde_json::Value;

use super::{Days, EffectKind, PolicyEffect};
use crate::amendments::{self, ORIGINAL};
use crate::fields::{ID, Kind, Scope, TERMS, Term};
use crate::{display, payload, text};

/// The length to which values are shortened, in characters.
const CHARS_MAX: usize = 200;
/// The number of equal characters that a shortened value keeps before its first difference.
const CONTEXT_CHARS: usize = 30;

/// A field's original value and its amendments, by day.
type Patches<'a> = BTreeMap<Date, &'a Value>;

/// A field's name and, for a deadline or a moved meeting, the item within it.
type FieldKey<'a> = (&'a str, Option<&'a str>);

/// A field that has another value on some days. Null stands for no value.
pub(super) struct Change {
    name: String,
    /// The name of a deadline, or the regular day of a moved meeting.
    item: Option<String>,
    days: Days,
    pub(super) values: [Value; 2],
}

/// The changes by their first day, and then in the order of display.
pub(super) fn changes(sides: [Option<&Object>; 2]) -> Vec<Change> {
    let mut originals = sides.map(|side| side.and_then(payload::published).unwrap_or_default());
    if let [Some(old), Some(new)] = sides {
        originals[0].extend(display::other_fields(old));
        originals[1].extend(display::other_fields(new));
    }

    let mut fields: BTreeMap<FieldKey<'_>, [Patches<'_>; 2]> = BTreeMap::new();
    for (side, (version, original)) in sides.into_iter().zip(&originals).enumerate() {
        for (key, day, value) in values_by_period(original, version) {
            fields.entry(key).or_default()[side].insert(day, value);
        }
    }

    let mut changes = Vec::new();
    for (key, patches) in fields.into_iter().filter(|(_, [old, new])| old != new) {
        changes.extend(changes_of_field(key, &patches));
    }
    // A publisher's own fields sort after all of Fasti's terms.
    let position = |name: &str| TERMS.iter().take_while(|term| term.name != name).count();
    changes.sort_by_key(|change| (change.days.from, position(&change.name)));
    changes
}

/// Each value that a version's original terms or amendments give a field, with the day from which it applies.
fn values_by_period<'a>(
    original: &'a Object,
    version: Option<&'a Object>,
) -> Vec<(FieldKey<'a>, Date, &'a Value)> {
    let mut values = Vec::new();
    for (name, value) in original.iter().filter(|(name, _)| *name != ID.name) {
        match (Term::named(name).map(|term| term.kind), value) {
            (Some(Kind::Deadlines | Kind::Moves), Value::Object(items)) => {
                for (item, value) in items {
                    values.push(((name.as_str(), Some(item.as_str())), ORIGINAL, value));
                }
            }
            _ => values.push(((name.as_str(), None), ORIGINAL, value)),
        }
    }

    for (day, amendment) in version.into_iter().flat_map(amendments::all) {
        for (name, stored) in amendment {
            let value = match Term::named(name) {
                Some(term) if term.scope != Scope::Dated || !term.is_delivered() => continue,
                Some(term) => term.in_payload(stored),
                None => stored,
            };
            values.push(((name.as_str(), None), day, value));
        }
    }
    values
}

/// Replays one field's values in both versions, and returns the runs of days on which they differ.
fn changes_of_field((name, item): FieldKey<'_>, patches: &[Patches<'_>; 2]) -> Vec<Change> {
    let days = BTreeSet::from_iter(patches.iter().flat_map(BTreeMap::keys).copied());
    let mut current = [Value::Null, Value::Null];
    let differences = days.into_iter().map(|day| {
        for (value, patches) in current.iter_mut().zip(patches) {
            if let Some(patch) = patches.get(&day) {
                apply(name, value, patch);
            }
        }
        let differs = current[0] != current[1];
        (day, differs.then(|| current.clone()))
    });

    let runs = Days::runs(differences).into_iter();
    runs.filter_map(|(days, values)| {
        Some(Change { name: name.into(), item: item.map(Into::into), days, values: values? })
    })
    .collect()
}

impl Change {
    pub(super) fn effect(&self, policy: &str) -> PolicyEffect {
        let Self { name, item, days, values } = self;
        let kind = Term::named(name).map(|term| term.kind);
        let field = item.as_ref().map_or_else(|| name.clone(), |item| format!("{name}/{item}"));
        let is_long = |text: &str| name == text::FIELD && text.chars().nth(CHARS_MAX).is_some();
        let size = |text: &str| format!("[{} characters]", text.chars().count());
        let texts = shortened(match values {
            // The beginning of a long text says little about it.
            [Value::Null, Value::String(new)] if is_long(new) => ["none".into(), size(new)],
            [Value::String(old), Value::Null] if is_long(old) => [size(old), "none".into()],
            _ => self.texts(),
        });
        let [old, new] = [0, 1].map(|side| match (kind, &values[side]) {
            (None | Some(Kind::Text), Value::String(_)) => format!("\"{}\"", texts[side]),
            _ => texts[side].clone(),
        });
        let label = self.label();
        let [from, until] = days.limits();
        let [before, after] = texts;
        PolicyEffect {
            policy: policy.into(),
            kind: EffectKind::Term,
            field,
            offices: None,
            from,
            until,
            before: (!values[0].is_null()).then_some(before),
            after: (!values[1].is_null()).then_some(after),
            pending: false,
            text: format!("All offices, {days}: {label}: {old} -> {new}").replace('\n', " "),
            values: None,
        }
    }

    /// The label with the days, and the old and the new value.
    pub(super) fn difference(&self) -> (String, String, String) {
        let label = self.label();
        let label = if self.days == Days::ALL { label } else { format!("{label} {}", self.days) };
        let [old, new] = self.texts();
        (label, old, new)
    }

    fn label(&self) -> String {
        match (&self.item, Term::named(&self.name).map(|term| term.kind)) {
            (None, _) => display::label(&self.name).to_owned(),
            (Some(item), Some(Kind::Moves)) => format!("Move of the meeting on {item}"),
            (Some(item), _) => format!("Deadline {item:?}"),
        }
    }

    /// Of the policy's text, only the paragraphs that differ.
    fn texts(&self) -> [String; 2] {
        let paragraphs = match &self.values {
            [Value::String(old), Value::String(new)] if self.name == text::FIELD => {
                display::changed_paragraphs(old, new)
            }
            _ => None,
        };
        let describe = |value| display::describe(&self.name, value);
        paragraphs.unwrap_or_else(|| self.values.each_ref().map(describe))
    }
}

/// Applies an amendment's value to a field. Only a custom field's objects merge.
fn apply(name: &str, value: &mut Value, patch: &Value) {
    match (Term::named(name).map(|term| term.kind), &mut *value, patch) {
        (None, Value::Object(object), Value::Object(patch)) => amendments::merge(object, patch),
        (Some(Kind::Stay), _, Value::Bool(false)) => *value = Value::Null,
        _ => *value = patch.clone(),
    }
}

/// Cuts long texts so that their first difference remains.
fn shortened(texts: [String; 2]) -> [String; 2] {
    if texts.iter().all(|text| text.chars().nth(CHARS_MAX).is_none()) {
        return texts;
    }
    let equal = texts[0].chars().zip(texts[1].chars()).take_while(|(old, new)| old == new).count();
    let skipped = equal.saturating_sub(CONTEXT_CHARS);
    texts.map(|text| {
        let mut rest = text.chars().skip(skipped);
        let shown = String::from_iter(rest.by_ref().take(CHARS_MAX));
        let head = if skipped > 0 { "..." } else { "" };
        let tail = if rest.next().is_some() { "..." } else { "" };
        format!("{head}{shown}{tail}")
    })
}
