//! Recognizes a keystroke in two versions of a text, and repeats it on a third.
//!
//! The two versions are the author's screen `before` and `after` the key. The screen can differ from the text that the
//! author meant, `own`, because Automerge mixes concurrent edits and can hide keys that they typed. For example, they
//! have typed "Hotel", but a late update resets the screen to "Hot". Their next key, "s", shows "Hots" and means "Hotels".
//!
//! A caret's place is a *tail*: the number of characters after it. Typing and backspacing do not change it. From "Hal"
//! to "Hall", the tail is 0 or 1, because either "l" can be the new one.

use std::collections::BTreeSet;
use std::sync::Arc;

use serde_json::Value;

use super::diff::{self, common_prefix, common_suffix, distance};

/// The limit on the places that are tried for a keystroke among equal characters.
const PLACES_MAX: usize = 4;

/// An insertion, or a backspace.
pub(crate) struct Keystroke<'a> {
    before: &'a [char],
    after: &'a [char],
    /// The number of characters after the caret. There are several candidates if a character repeats.
    tails: Vec<usize>,
}

/// Where an edit has left the caret.
#[derive(Clone)]
pub(crate) struct Caret {
    pub(crate) text: Arc<[char]>,
    /// The candidates for its place in the text.
    tails: Vec<usize>,
}

/// One way to repeat a keystroke.
struct Candidate {
    text: Vec<char>,
    tail: usize,
    /// How much the screen and the author's version differ after the caret.
    changed_after: usize,
}

impl Caret {
    /// `None` unless the edit changed exactly one string in a value.
    pub(crate) fn after_edit(before: &Value, after: &Value) -> Option<Self> {
        // Each member or item, before and after the edit.
        let mut members: Vec<(&Value, &Value)> = match after {
            Value::Object(new) => new.iter().map(|(key, new)| (&before[key], new)).collect(),
            Value::Array(new) => {
                new.iter().enumerate().map(|(at, new)| (&before[at], new)).collect()
            }
            _ => return Some(Self::in_text(before.as_str().unwrap_or_default(), after.as_str()?)),
        };

        members.retain(|(old, new)| old != new);
        let [(old, new)] = members[..] else { return None };
        Self::after_edit(old, new)
    }

    fn in_text(before: &str, after: &str) -> Self {
        let before = Vec::from_iter(before.chars());
        let after = Vec::from_iter(after.chars());
        let tails = match Keystroke::between(&before, &after) {
            Some(key) => key.tails,
            // A larger edit leaves the caret after its last difference.
            None => vec![common_suffix(&before, &after)],
        };
        Self { text: after.into(), tails }
    }

    /// Its candidates in a version with other users' changes. It stays in front of their insertions.
    fn tails_in(&self, text: &[char]) -> Vec<usize> {
        let splices = diff::splices(&self.text, text);
        let moved = |tail: &usize| {
            let at = self.text.len() - tail;
            // Keep the distance from the last splice before the caret. A caret inside a splice is lost.
            match splices.iter().rfind(|(removed, _)| removed.start < at) {
                Some((removed, added)) => {
                    let past_splice = at.checked_sub(removed.end)?;
                    Some(text.len() - added.end - past_splice)
                }
                None => Some(text.len() - at),
            }
        };
        self.tails.iter().filter_map(moved).collect()
    }
}

impl<'a> Keystroke<'a> {
    /// `None` if the texts differ in any other way.
    pub(crate) fn between(before: &'a [char], after: &'a [char]) -> Option<Self> {
        // The characters before the caret are in the common prefix, and those after it are in the common suffix.
        let shortest = before.len().min(after.len()) - common_prefix(before, after);
        let tails = Vec::from_iter((shortest..=common_suffix(before, after)).take(PLACES_MAX));

        let is_insertion = after.len() > before.len();
        let is_backspace = after.len() + 1 == before.len();
        let is_key = is_insertion || is_backspace;
        (is_key && !tails.is_empty()).then_some(Self { before, after, tails })
    }

    /// Repeats it at the caret in `own`, the author's version. `None` unless it was typed at the same place on the screen.
    pub(crate) fn at_caret(&self, own: &[char], caret: &Caret) -> Option<Caret> {
        let least = distance(self.before, own)?;
        let mut candidates = Vec::new();
        for own_tail in caret.tails_in(own) {
            for shown_tail in &self.tails {
                let (shown_left, shown_right) =
                    self.before.split_at(self.before.len() - shown_tail);
                let (own_left, own_right) = own.split_at(own.len() - own_tail);
                // The places correspond if a shortest diff passes through both.
                if let Some(changed_before) = distance(shown_left, own_left)
                    && let Some(changed_after) = distance(shown_right, own_right)
                    && changed_before + changed_after == least
                {
                    let text = self.apply(*shown_tail, own_left, own_right);
                    candidates.push(Candidate { text, tail: own_tail, changed_after });
                }
            }
        }

        // Hidden keys precede the caret, so prefer the places with the fewest differences after it.
        let fewest = candidates.iter().map(|candidate| candidate.changed_after).min()?;
        candidates.retain(|candidate| candidate.changed_after == fewest);

        let text = &candidates.first()?.text;
        if candidates.iter().any(|other| other.text != *text) {
            return None;
        }
        let tails = BTreeSet::from_iter(candidates.iter().map(|candidate| candidate.tail));
        Some(Caret { text: text[..].into(), tails: Vec::from_iter(tails) })
    }

    /// Repeats it at the nearest place in `own`, after any characters that the screen lacked there.
    pub(crate) fn nearby(&self, own: &[char]) -> Vec<char> {
        let at = self.before.len() - self.tails[0];
        let splices = diff::splices(self.before, own);
        let own_at = match splices.iter().rfind(|(removed, _)| removed.start <= at) {
            Some((removed, added)) => added.end + at.saturating_sub(removed.end),
            None => at,
        };
        let (left, right) = own.split_at(own_at);
        self.apply(self.tails[0], left, right)
    }

    /// Whether it brings the hidden characters back, like the save of an input that keeps its own text.
    pub(crate) fn restores(&self, own: &[char]) -> bool {
        let contains_own = |text: &[char]| {
            distance(own, text).is_some_and(|added| own.len() + added == text.len())
        };
        let inserts_several = self.after.len() > self.before.len() + 1;
        inserts_several && contains_own(self.after) && !contains_own(self.before)
    }

    /// Presses the key between `left` and `right`. `shown_tail` is its place on the screen, which decides the inserted characters.
    fn apply(&self, shown_tail: usize, left: &[char], right: &[char]) -> Vec<char> {
        let caret_before = self.before.len() - shown_tail;
        let caret_after = self.after.len() - shown_tail;
        match self.after.get(caret_before..caret_after) {
            Some(inserted) => [left, inserted, right].concat(),
            // The caret has moved back, so the key is a backspace.
            None => [&left[..left.len().saturating_sub(1)], right].concat(),
        }
    }
}
