//! Splits a value into the *tokens* that a merge compares: a list into its items, and a text into sentences.
//!
//! A sentence ends at every line break and at every stop, such as a period. The whitespace between two tokens is kept
//! apart, as their gap. Feature level 4 merges texts by these tokens, so the rules are part of the protocol.

use std::iter;
use std::ops::Range;

use serde_json::Value;

use crate::event::canonical;

const STOPS: [char; 4] = ['.', '?', '!', ';'];
const FULL_WIDTH_STOPS: [char; 4] = ['。', '？', '！', '；'];

/// A text's sentences, or a list's items as canonical JSON.
#[derive(Clone)]
pub(super) struct Tokens<'a> {
    pub(super) items: Vec<&'a str>,
    /// The whitespace before each item, and then after the last.
    pub(super) gaps: Vec<&'a str>,
    pub(super) is_list: bool,
}

impl<'a> Tokens<'a> {
    pub(super) fn of_text(text: &'a str) -> Self {
        Self::of_sentences(text, sentences(text))
    }

    /// `sentences` are ascending byte ranges.
    pub(super) fn of_sentences(
        text: &'a str,
        sentences: impl IntoIterator<Item = Range<usize>>,
    ) -> Self {
        let mut items = Vec::new();
        let mut gaps = Vec::new();
        let mut end = 0;
        for sentence in sentences {
            gaps.push(&text[end..sentence.start]);
            end = sentence.end;
            items.push(&text[sentence]);
        }
        gaps.push(&text[end..]);
        Self { items, gaps, is_list: false }
    }

    /// Treats each of the [encoded](encode_items) items as a line.
    pub(super) fn of_list(items: &'a [String]) -> Self {
        let gaps = vec!["\n"; items.len() + 1];
        Self { items: items.iter().map(String::as_str).collect(), gaps, is_list: true }
    }

    /// The whitespace between an item and the previous one. `None` at the start and the end.
    pub(super) fn inner_gap(&self, index: usize) -> Option<&'a str> {
        (1..self.items.len()).contains(&index).then(|| self.gaps[index])
    }

    /// The index of each line's first item, and then the number of items.
    pub(super) fn line_starts(&self) -> Vec<usize> {
        let starts_line =
            |index: &usize| self.inner_gap(*index).is_none_or(|gap| gap.contains('\n'));
        (0..=self.items.len()).filter(starts_line).collect()
    }
}

/// The byte ranges of a text's sentences, without the whitespace around them.
pub(super) fn sentences(text: &str) -> impl Iterator<Item = Range<usize>> {
    let mut end = 0;
    iter::from_fn(move || {
        let rest = text[end..].trim_ascii_start();
        let start = text.len() - rest.len();
        end = start + first_sentence(rest).len();
        (start < end).then_some(start..end)
    })
}

/// Whether a sentence still ends where it does if this whitespace and another sentence follow it.
pub(super) fn separates(sentence: &str, gap: &str) -> bool {
    if gap.contains('\n') || sentence.ends_with(FULL_WIDTH_STOPS) {
        return true;
    }
    !gap.is_empty() && sentence.ends_with(STOPS) && !is_number(sentence)
}

/// How much a gap divides: 0 within a line, 1 between lines, 2 between paragraphs, and 3 at the start or the end.
pub(super) fn strength(gap: Option<&str>) -> usize {
    gap.map_or(3, |gap| gap.matches('\n').take(2).count())
}

/// A list's items as canonical JSON. `None` for any other value.
pub(super) fn encode_items(list: &Value) -> Option<Vec<String>> {
    list.as_array()?.iter().map(|item| String::from_utf8(canonical(item)).ok()).collect()
}

pub(super) fn decode_items(items: &[&str]) -> Option<Value> {
    items.iter().map(|item| serde_json::from_str::<Value>(item).ok()).collect()
}

/// The text up to its first line break, full-width stop, or stop before whitespace.
fn first_sentence(text: &str) -> &str {
    let mut unread = text.as_bytes();
    while let [byte, tail @ ..] = unread {
        unread = tail;
        // Testing bytes spares decoding each character.
        if matches!(byte, b' ' | b'0'..=b'9' | b'A'..=b'Z' | b'a'..=b'z') {
            continue;
        }
        let Some((sentence, rest)) = text.split_at_checked(text.len() - tail.len()) else {
            continue;
        };

        let is_last = match char::from(*byte) {
            '\n' => true,
            letter if STOPS.contains(&letter) => {
                rest.starts_with(|next: char| next.is_ascii_whitespace()) && !is_number(sentence)
            }
            _ => sentence.ends_with(FULL_WIDTH_STOPS),
        };
        if is_last {
            return sentence.trim_ascii_end();
        }
    }
    text.trim_ascii_end()
}

/// A clause number such as `3.` belongs to its sentence. As a token, it would count as a duplicate if two sides added a third clause.
fn is_number(text: &str) -> bool {
    text.bytes().all(|byte| byte.is_ascii_digit() || byte == b'.')
}
