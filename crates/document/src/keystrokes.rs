//! Recognizes a keystroke in two versions of a field, and repeats it on a third.

use std::collections::BTreeSet;

use serde_json::Value;

use crate::diff::{common_prefix, common_suffix, distance};
use crate::json;

/// The limit on the places that are tried for a keystroke among equal characters.
const PLACES_MAX: usize = 4;

/// An insertion into one string, or a backspace.
pub(crate) struct Keystroke {
    /// The string's JSON Pointer within the field.
    pointer: String,
    before: Vec<char>,
    after: Vec<char>,
    /// The number of characters after the caret. There are several candidates if a character repeats.
    tails: Vec<usize>,
}

/// Where a keystroke has left the caret.
#[derive(Clone)]
pub(crate) struct Caret {
    pointer: String,
    tails: Vec<usize>,
}

impl Keystroke {
    /// `None` if the values differ in any other way. Null stands for an empty string.
    pub(crate) fn between(before: &Value, after: &Value) -> Option<Self> {
        let pointer = only_difference(before, after)?;
        let (before, after) = (characters(before, &pointer)?, characters(after, &pointer)?);
        let shortest = before.len().min(after.len()) - common_prefix(&before, &after);
        let tails = Vec::from_iter((shortest..=common_suffix(&before, &after)).take(PLACES_MAX));
        let is_key = after.len() > before.len() || after.len() + 1 == before.len();
        (is_key && !tails.is_empty()).then_some(Self { pointer, before, after, tails })
    }

    pub(crate) fn inserts(&self) -> bool {
        self.after.len() > self.before.len()
    }

    pub(crate) fn caret(self) -> Caret {
        Caret { pointer: self.pointer, tails: self.tails }
    }

    /// Repeats it at the caret in `value`, the author's own version, and returns the new caret.
    /// `None` unless it was typed at the same place in the version that the author's screen showed instead.
    pub(crate) fn repeat(self, value: &mut Value, caret: &Caret) -> Option<Caret> {
        let own = characters(value, &self.pointer).filter(|_| caret.pointer == self.pointer)?;
        if self.restores(&own) {
            return None;
        }
        let least = distance(&self.before, &own)?;
        let mut results = Vec::new();
        for shown_tail in &self.tails {
            for own_tail in &caret.tails {
                let shown = self.before.split_at(self.before.len() - shown_tail);
                let (head, tail) = own.split_at(own.len().checked_sub(*own_tail)?);
                // The places correspond if a shortest diff passes through both.
                let parts = distance(shown.0, head).zip(distance(shown.1, tail));
                let Some((_, changed_after)) = parts.filter(|(head, tail)| head + tail == least)
                else {
                    continue;
                };
                let text = match self.after.get(shown.0.len()..self.after.len() - shown_tail) {
                    Some(inserted) => [head, inserted, tail].concat(),
                    None => [head.split_last()?.1, tail].concat(),
                };
                results.push((text, *own_tail, changed_after));
            }
        }
        // Hidden keys precede the caret.
        let fewest = results.iter().map(|(.., changed_after)| *changed_after).min()?;
        results.retain(|(.., changed_after)| *changed_after == fewest);
        let (text, ..) = results.first()?;
        if results.iter().any(|(other, ..)| other != text) {
            return None;
        }
        *value.pointer_mut(&self.pointer)? = String::from_iter(text).into();
        let tails = BTreeSet::from_iter(results.iter().map(|(_, tail, _)| *tail));
        Some(Caret { pointer: self.pointer, tails: Vec::from_iter(tails) })
    }

    /// Whether it brings the hidden characters back, like the save of an input that keeps its own text.
    fn restores(&self, own: &[char]) -> bool {
        self.after.len() > self.before.len() + 1
            && own != self.before
            && distance(own, &self.after).is_some_and(|added| own.len() + added == self.after.len())
    }
}

/// The pointer to the innermost value that has all differences. `None` if a map or list has none or several.
fn only_difference(before: &Value, after: &Value) -> Option<String> {
    let mut members: Vec<(String, &Value, &Value)> = match (before, after) {
        (Value::Object(old), Value::Object(new)) => {
            let keys = BTreeSet::from_iter(old.keys().chain(new.keys()));
            keys.into_iter().map(|key| (json::escape(key), &before[key], &after[key])).collect()
        }
        (Value::Array(old), Value::Array(new)) if old.len() == new.len() => {
            (0..old.len()).map(|at| (at.to_string(), &old[at], &new[at])).collect()
        }
        _ => return Some(String::new()),
    };
    members.retain(|(_, old, new)| old != new);
    let [(key, old, new)] = &members[..] else { return None };
    Some(format!("/{key}{}", only_difference(old, new)?))
}

fn characters(value: &Value, pointer: &str) -> Option<Vec<char>> {
    match value.pointer(pointer) {
        None | Some(Value::Null) => Some(Vec::new()),
        Some(text) => Some(text.as_str()?.chars().collect()),
    }
}
