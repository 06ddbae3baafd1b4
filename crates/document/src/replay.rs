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

use crate::diff::{self, Hunk, Step};
use crate::keystrokes::{Caret, Keystroke};
use crate::merge::{map_members, merge};
use crate::update::Strings;

/// Repeats one edit.
pub(crate) struct Replay {
    pub(crate) strings: Strings,
    /// The end of the author's previous edit, and then of this one.
    pub(crate) caret: Option<Caret>,
    /// Whether the edit touches a place where the values differ, and the caret does not explain it.
    pub(crate) is_guess: bool,
}

impl Replay {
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
        let (value, clashes) = merge(shown, after, meant);
        self.is_guess |= clashes;
        value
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
            Step::Pair(old, own) if old == *at => Some(own),
            _ => None,
        })?;
        let mut items = meant.to_vec();
        items[own] = self.repeat(&shown[*at], &after[*at], &meant[own]);
        Some(items.into())
    }

    /// Repeats a keystroke at the caret, or else merges by word. `None` if the caller should merge the values.
    fn in_text(&mut self, shown: &[char], after: &[char], meant: &[char]) -> Option<Vec<char>> {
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

        let (text, touches) = merge_words(shown, after, meant);
        self.is_guess |= touches;
        match keystroke {
            Some(key) if touches => Some(key.nearby(meant)),
            _ => Some(text),
        }
    }
}

/// Merges two edits of `shown` by word, and tells whether they touch. There, the words are those of `after`.
fn merge_words(shown: &[char], after: &[char], meant: &[char]) -> (Vec<char>, bool) {
    let own = word_edits(shown, after);
    let mut other = word_edits(shown, meant);
    other.retain(|edit| !own.contains(edit));
    let touch = |a: &Range<usize>, b: &Range<usize>| a.start <= b.end && b.start <= a.end;
    let count = other.len();
    other.retain(|(theirs, _)| !own.iter().any(|(mine, _)| touch(mine, theirs)));
    let touches = other.len() < count;

    // Apply the edits from the end, so that the earlier ranges stay valid.
    let mut edits = [own, other].concat();
    let mut text = shown.to_vec();
    edits.sort_by_key(|(removed, _)| removed.start);
    for (removed, added) in edits.into_iter().rev() {
        text.splice(removed, added.iter().copied());
    }
    (text, touches)
}

/// Each range of `old` that differs, and the words of `new` that replace it.
fn word_edits<'a>(old: &[char], new: &'a [char]) -> Vec<(Range<usize>, &'a [char])> {
    let edit = |(removed, added): Hunk| (removed, &new[added]);
    diff::words(old, new).into_iter().map(edit).collect()
}
