//! Repeats an edit on the value that its author meant, if their screen showed another.
//!
//! Automerge mixes concurrent edits of a text and hides concurrent assignments, so a screen can show a value that no
//! user wrote. Three versions are involved: `shown` is the screen before the edit, `after` is the screen after it, and
//! `meant` is what the screen should have shown.
//!
//! For example, the screen shows `[a]` and hides the item `b` that the author has added. If they then add `c`, `after`
//! is `[a, c]`, and the result is `[a, b, c]`.

use std::ops::Range;

use serde_json::Value;

use super::diff::{self, DiffOperation, Hunk};
use super::keystrokes::{Caret, Keystroke};
use super::merge::{map_members, merge};
use super::update::Strings;

/// Repeats one edit.
pub(crate) struct RepeatedEdit {
    pub(crate) strings: Strings,
    /// The end of the author's previous edit, and then of this one.
    pub(crate) caret: Option<Caret>,
    /// Whether the edit touches a place where the values differ, and the caret does not explain it.
    pub(crate) is_guess: bool,
}

impl RepeatedEdit {
    /// Applies the edit from `shown` to `after` to `meant`.
    pub(crate) fn repeat(&mut self, shown: &Value, after: &Value, meant: &Value) -> Value {
        match (shown, after, meant) {
            _ if shown == meant => after.clone(),
            _ if shown == after => meant.clone(),
            (Value::Object(_), Value::Object(_), Value::Object(_)) => {
                map_members([after, meant], |key| {
                    self.repeat(&shown[key], &after[key], &meant[key])
                })
            }
            (Value::Array(old), Value::Array(new), Value::Array(own)) => {
                self.in_list(old, new, own).unwrap_or_else(|| self.merged(shown, after, meant))
            }
            (Value::String(_) | Value::Null, Value::String(new), Value::String(own)) => {
                let old = shown.as_str().unwrap_or_default();
                let [old, new, own] = [old, new, own].map(|text| Vec::from_iter(text.chars()));
                match self.in_text(&old, &new, &own) {
                    Some(text) => String::from_iter(text).into(),
                    None => self.merged(shown, after, meant),
                }
            }
            _ => self.merged(shown, after, meant),
        }
    }

    /// The fallback: a three-way merge in which the edit wins.
    fn merged(&mut self, shown: &Value, after: &Value, meant: &Value) -> Value {
        let merged = merge(shown, after, meant);
        self.is_guess |= merged.has_clash;
        merged.value
    }

    /// Repeats pushes, or edits within items.
    fn in_list(&mut self, shown: &[Value], after: &[Value], meant: &[Value]) -> Option<Value> {
        if let Some(pushed) = after.strip_prefix(shown) {
            // A form's save also brings back the items that the screen hid.
            let is_save = pushed.len() > 1 && meant.len() > shown.len() && after.starts_with(meant);
            return Some(if is_save { after.into() } else { [meant, pushed].concat().into() });
        }

        // Otherwise, exactly one item must have changed.
        if shown.len() != after.len() {
            return None;
        }
        let changed = Vec::from_iter((0..shown.len()).filter(|at| shown[*at] != after[*at]));
        let [at] = &changed[..] else { return None };

        let own = diff::steps(shown, meant).into_iter().find_map(|step| match step {
            DiffOperation::Pair(old, own) if old == *at => Some(own),
            _ => None,
        })?;
        let mut items = meant.to_vec();
        items[own] = self.repeat(&shown[*at], &after[*at], &meant[own]);
        Some(items.into())
    }

    /// Repeats a keystroke at the caret, or else merges by word. `None` if the caller should merge the values.
    fn in_text(&mut self, shown: &[char], after: &[char], meant: &[char]) -> Option<Vec<char>> {
        // A save that brings hidden characters back looks like an insertion, but repeating it would double them.
        let keystroke = Keystroke::between(shown, after).filter(|key| !key.restores(meant));

        self.caret = match (&keystroke, self.caret.take()) {
            (Some(key), Some(caret)) => key.at_caret(meant, &caret),
            _ => None,
        };
        if let Some(caret) = &self.caret {
            return Some(caret.text.to_vec());
        }

        if keystroke.is_none() {
            // An input that keeps its own text saves all of it.
            if after == meant || Keystroke::between(meant, after).is_some() {
                return Some(after.to_vec());
            }
            if self.strings == Strings::Scalar {
                return None;
            }
        }

        let merged = merge_words(shown, after, meant);
        self.is_guess |= merged.has_clash;
        match keystroke {
            Some(key) if merged.has_clash => Some(key.nearby(meant)),
            _ => Some(merged.text),
        }
    }
}

struct MergedWords {
    text: Vec<char>,
    /// Whether both versions change the same or adjacent words. `text` then has those of the edit.
    has_clash: bool,
}

/// Replaces some words of the shown text.
#[derive(Clone, PartialEq)]
struct WordEdit<'a> {
    removed: Range<usize>,
    added: &'a [char],
}

impl WordEdit<'_> {
    fn touches(&self, other: &Self) -> bool {
        self.removed.start <= other.removed.end && other.removed.start <= self.removed.end
    }
}

/// Merges the edit from `shown` to `after` by word with the differences between `shown` and `meant`.
fn merge_words(shown: &[char], after: &[char], meant: &[char]) -> MergedWords {
    let typed = word_edits(shown, after);
    let mut hidden = word_edits(shown, meant);
    hidden.retain(|edit| !typed.contains(edit));

    let hidden_count = hidden.len();
    hidden.retain(|edit| !typed.iter().any(|other| other.touches(edit)));
    let has_clash = hidden.len() < hidden_count;

    // Apply the edits from the end, so that the earlier ranges stay valid.
    let mut edits = [typed, hidden].concat();
    edits.sort_by_key(|edit| edit.removed.start);
    let mut text = shown.to_vec();
    for WordEdit { removed, added } in edits.into_iter().rev() {
        text.splice(removed, added.iter().copied());
    }
    MergedWords { text, has_clash }
}

fn word_edits<'a>(old: &[char], new: &'a [char]) -> Vec<WordEdit<'a>> {
    let edit = |(removed, added): Hunk| WordEdit { removed, added: &new[added] };
    diff::words(old, new).into_iter().map(edit).collect()
}
