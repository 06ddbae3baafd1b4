//! Compares the terms of two versions of a policy, day by day.
//!
//! A field has an original value, and amendments change it from given days on. A [`Change`] is a span of days on which the
//! versions give it different values. If a limit of 50 gets an amendment to 60 from March, and already had one to 70 from June,
//! the change is from 50 to 60 for March through May.

use std::collections::BTreeMap;

use fasti_base::error::Object;
use jiff::civil::Date;
use serde_json::Value;

use super::{Days, Difference, EffectKind, Pair, PolicyEffect};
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
    pub(super) values: Pair<Value>,
}

/// The changes by their first day, and then in the order of display.
pub(super) fn changes(before: Option<&Object>, after: Option<&Object>) -> Vec<Change> {
    let mut old_original = before.and_then(payload::published).unwrap_or_default();
    let mut new_original = after.and_then(payload::published).unwrap_or_default();
    if let (Some(before), Some(after)) = (before, after) {
        old_original.extend(display::other_fields(before));
        new_original.extend(display::other_fields(after));
    }

    let mut fields: BTreeMap<FieldKey<'_>, Pair<Patches<'_>>> = BTreeMap::new();
    for (key, day, value) in values_by_period(&old_original, before) {
        fields.entry(key).or_default().before.insert(day, value);
    }
    for (key, day, value) in values_by_period(&new_original, after) {
        fields.entry(key).or_default().after.insert(day, value);
    }

    let mut changes = Vec::new();
    for (key, patches) in fields {
        if patches.differs() {
            changes.extend(changes_of_field(key, &patches));
        }
    }

    // A publisher's own fields sort after all of Fasti's terms.
    let position = |name: &str| TERMS.iter().take_while(|term| term.name != name).count();
    changes.sort_by_cached_key(|change| (change.days.from, position(&change.name)));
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
fn changes_of_field((name, item): FieldKey<'_>, patches: &Pair<Patches<'_>>) -> Vec<Change> {
    let mut days = Vec::from_iter(patches.before.keys().chain(patches.after.keys()).copied());
    days.sort_unstable();
    days.dedup();

    let mut current = Pair { before: Value::Null, after: Value::Null };
    let differences = days.into_iter().map(|day| {
        if let Some(patch) = patches.before.get(&day) {
            apply(name, &mut current.before, patch);
        }
        if let Some(patch) = patches.after.get(&day) {
            apply(name, &mut current.after, patch);
        }
        (day, current.differs().then(|| current.clone()))
    });

    let mut changes = Vec::new();
    for (days, values) in Days::runs(differences) {
        if let Some(values) = values {
            changes.push(Change { name: name.into(), item: item.map(Into::into), days, values });
        }
    }
    changes
}

impl Change {
    pub(super) fn effect(&self, policy: &str) -> PolicyEffect {
        let Self { days, values, .. } = self;
        let texts = self.short_texts();
        let old = self.quoted(&values.before, &texts.before);
        let new = self.quoted(&values.after, &texts.after);
        let label = self.label();
        PolicyEffect {
            policy: policy.into(),
            kind: EffectKind::Term,
            field: self.field(),
            offices: None,
            from: days.first_day_text(),
            until: days.last_day_text(),
            before: (!values.before.is_null()).then_some(texts.before),
            after: (!values.after.is_null()).then_some(texts.after),
            codes: Vec::new(),
            pending: false,
            text: format!("All offices, {days}: {label}: {old} -> {new}").replace('\n', " "),
            values: None,
        }
    }

    pub(super) fn difference(&self) -> Difference {
        let label = self.label();
        let label = if self.days == Days::ALL { label } else { format!("{label} {}", self.days) };
        let Pair { before, after } = self.texts();
        Difference {
            label,
            field: self.field(),
            from: self.days.first_day_text(),
            until: self.days.last_day_text(),
            before,
            after,
        }
    }

    fn field(&self) -> String {
        let Self { name, item, .. } = self;
        item.as_ref().map_or_else(|| name.clone(), |item| format!("{name}/{item}"))
    }

    fn label(&self) -> String {
        match (&self.item, Term::named(&self.name).map(|term| term.kind)) {
            (None, _) => display::label(&self.name).to_owned(),
            (Some(item), Some(Kind::Moves)) => format!("Move of the meeting on {item}"),
            (Some(item), _) => format!("Deadline {item:?}"),
        }
    }

    /// The values as text. Of the policy's text, only the paragraphs that differ.
    fn texts(&self) -> Pair<String> {
        if self.name == text::FIELD
            && let Pair { before: Value::String(old), after: Value::String(new) } = &self.values
            && let Some([before, after]) = display::changed_paragraphs(old, new)
        {
            return Pair { before, after };
        }
        self.values.each_ref().map(|value| display::describe(&self.name, value))
    }

    /// [`Self::texts`], short enough for one line.
    fn short_texts(&self) -> Pair<String> {
        let is_long = |text: &str| self.name == text::FIELD && is_too_long(text);
        let size = |text: &str| format!("[{} characters]", text.chars().count());
        shortened(match (&self.values.before, &self.values.after) {
            // The beginning of a long text says little about it.
            (Value::Null, Value::String(new)) if is_long(new) => {
                Pair { before: "none".into(), after: size(new) }
            }
            (Value::String(old), Value::Null) if is_long(old) => {
                Pair { before: size(old), after: "none".into() }
            }
            _ => self.texts(),
        })
    }

    /// A value's text, in quotation marks if it is free text.
    fn quoted(&self, value: &Value, text: &str) -> String {
        let takes_free_text = Term::named(&self.name).is_none_or(|term| term.kind == Kind::Text);
        if takes_free_text && value.is_string() { format!("\"{text}\"") } else { text.to_owned() }
    }
}

/// Applies an amendment's value to a field. Only a custom field's objects merge.
fn apply(name: &str, value: &mut Value, patch: &Value) {
    match (Term::named(name).map(|term| term.kind), patch) {
        (None, Value::Object(_)) => {
            let field = |value| Object::from_iter([(name.to_owned(), value)]);
            let mut merged = field(value.take());
            amendments::merge(&mut merged, &field(patch.clone()));
            *value = merged.shift_remove(name).unwrap_or_default();
        }
        (Some(Kind::Stay), Value::Bool(false)) => *value = Value::Null,
        _ => *value = patch.clone(),
    }
}

/// Cuts long texts so that their first difference remains.
fn shortened(texts: Pair<String>) -> Pair<String> {
    let Pair { before, after } = &texts;
    if !is_too_long(before) && !is_too_long(after) {
        return texts;
    }

    let equal = before.chars().zip(after.chars()).take_while(|(old, new)| old == new).count();
    let skipped = equal.saturating_sub(CONTEXT_CHARS);
    texts.map(|text| {
        let mut rest = text.chars().skip(skipped);
        let shown = String::from_iter(rest.by_ref().take(CHARS_MAX));
        let head = if skipped > 0 { "..." } else { "" };
        let tail = if rest.next().is_some() { "..." } else { "" };
        format!("{head}{shown}{tail}")
    })
}

fn is_too_long(text: &str) -> bool {
    text.chars().nth(CHARS_MAX).is_some()
}
