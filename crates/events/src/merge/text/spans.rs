//! Slices of a text, and the whitespace between them. The text merge splits each version into such slices, one for each
//! unit.

use std::borrow::Cow;

use super::prefixes::LinePrefix;

/// Three consecutive slices of a text.
#[derive(Clone, Copy)]
pub(super) struct Span<'a> {
    /// The whitespace since the previous span.
    pub(super) gap: &'a str,
    /// The indentation, bullet and label.
    pub(super) prefix: LinePrefix<'a>,
    pub(super) text: &'a str,
}

/// The whitespace between two units. The order of the fields defines which gap is *wider*.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Gap<'a> {
    pub(super) line_breaks: usize,
    pub(super) length: usize,
    pub(super) text: &'a str,
}

impl<'a> Gap<'a> {
    pub(super) fn new(text: &'a str) -> Self {
        Self { line_breaks: text.matches('\n').count(), length: text.len(), text }
    }

    /// The widest gap that differs from the old one, or else the old one.
    pub(super) fn choose(old: Self, new: impl Iterator<Item = Self>) -> Self {
        new.filter(|gap| *gap != old).max().unwrap_or(old)
    }

    pub(super) fn has_blank_line(self) -> bool {
        self.line_breaks > 1
    }
}

pub(super) fn is_space(letter: char) -> bool {
    matches!(letter, ' ' | '\t' | '\r' | '\n')
}

/// A text with one space between its words.
pub(super) fn collapse(text: &str) -> Cow<'_, str> {
    let text = text.trim_matches(is_space);
    let has_tab_or_break = b"\t\r\n".iter().any(|byte| text.as_bytes().contains(byte));
    if !has_tab_or_break && !text.contains("  ") {
        return text.into();
    }
    Vec::from_iter(text.split(is_space).filter(|word| !word.is_empty())).join(" ").into()
}
