//! Splits a text into blocks: its lines, joined wherever a line break may be only a wrap.
//!
//! A line's `LinePrefix` has its indentation with any bullet or label, such as `  - ` or `2. `, and a plain line has
//! only indentation. A stop, such as a period, ends a sentence. "Units" in `docs/reference/text-merge.md` specifies
//! these rules, which are part of the protocol.

use std::ops::Range;

use super::prefixes::{LinePrefix, Symbol};
use super::sentences::{self, FULL_WIDTH_STOPS, STOPS};
use super::spans::{Gap, Span, is_space};

/// A line below this length was probably ended on purpose.
const SHORT_BYTES: usize = 24;
/// A line of this length may have reached the margin.
const FULL_BYTES: usize = 60;

/// A line that is not blank.
struct Line<'a> {
    span: Span<'a>,
    /// Its prefix and its text.
    whole: &'a str,
    /// The position of its text, after the prefix.
    range: Range<usize>,
    /// The number of characters in its prefix.
    margin: usize,
}

/// A text's blocks. A line that `is_known` as a block of the merge's base starts one.
pub(super) fn split<'a>(text: &'a str, is_known: &dyn Fn(&str) -> bool) -> Vec<Span<'a>> {
    let lines = lines(text);
    let paragraphs = lines.chunk_by(|_, next| !Gap::new(next.span.gap).has_blank_line());

    let mut blocks = Vec::new();
    for paragraph in paragraphs {
        let is_prose =
            paragraph.len() > 1 && paragraph.iter().any(|line| contains_stop(line.whole));
        let mut rest = paragraph;
        while let Some(first) = rest.first() {
            let wraps = count_wraps(rest, is_prose, is_known);
            let last = &rest[wraps];
            blocks.push(Span { text: &text[first.range.start..last.range.end], ..first.span });
            rest = &rest[wraps + 1..];
        }
    }
    blocks
}

/// The number of lines that continue the block that starts with the first one.
fn count_wraps(
    lines: &[Line<'_>],
    is_prose_paragraph: bool,
    is_known: &dyn Fn(&str) -> bool,
) -> usize {
    let first = &lines[0];
    let is_prose = is_prose_paragraph || !first.span.prefix.is_plain();
    let continues = |previous: &Line<'_>, line: &Line<'_>| {
        can_continue(first, line) && may_wrap(previous, line, is_prose) && !is_known(line.span.text)
    };
    lines.windows(2).take_while(|pair| continues(&pair[0], &pair[1])).count()
}

/// The lines that are not blank. Trailing whitespace and blank lines belong to the next line's gap.
fn lines(text: &str) -> Vec<Line<'_>> {
    let mut lines = Vec::new();
    let mut start = 0;
    let mut previous_end = 0;
    for raw in text.split_inclusive('\n') {
        let whole = raw.trim_end_matches(is_space);
        if !whole.is_empty() {
            let (prefix, rest) = LinePrefix::parse(whole);
            let end = start + whole.len();
            lines.push(Line {
                span: Span { gap: &text[previous_end..start], prefix, text: rest },
                whole,
                range: end - rest.len()..end,
                margin: prefix.text.chars().count(),
            });
            previous_end = end;
        }
        start += raw.len();
    }
    lines
}

/// Whether the prefixes allow a line in the block that starts with `first`.
fn can_continue(first: &Line<'_>, line: &Line<'_>) -> bool {
    match (first.span.prefix.symbol, line.span.prefix) {
        (Some(Symbol::Heading(_) | Symbol::TableRow), _) => false,
        (_, LinePrefix { symbol: Some(_), .. }) => false,
        // A wrap can put a number such as "(10)" at the start of a line.
        (_, LinePrefix { label: Some(_), indent, .. }) => indent == first.margin,
        _ => true,
    }
}

/// Whether a sentence may continue across a line break. `is_prose` is true in a list item, and in a paragraph of several
/// lines that has a stop. Outside prose, short lines are a list without bullets.
fn may_wrap(previous: &Line<'_>, line: &Line<'_>, is_prose: bool) -> bool {
    let length = previous.whole.len();
    let Span { prefix, text, .. } = line.span;
    // After a stop or a colon, only a line that cannot start a sentence continues it, such as "$40 per day".
    if sentences::surely_ends(previous.whole, text) || previous.whole.ends_with(':') {
        let is_mid_sentence = |first| matches!(first, 'a'..='z' | '0'..='9' | '$' | '§');
        return length >= SHORT_BYTES
            && prefix.label.is_none()
            && text.starts_with(is_mid_sentence);
    }

    // As in "Owner: Finance".
    let names_field = text.split(' ').next().is_some_and(|word| word.ends_with(':'));
    // The shorter the previous line, the more evidence a wrap needs.
    match length {
        FULL_BYTES.. => true,
        SHORT_BYTES.. if !names_field => is_prose,
        _ => is_prose && !sentences::can_start(text),
    }
}

/// Whether a line has a stop that is not inside a word, as those of "example.org" and "4.1" are.
fn contains_stop(line: &str) -> bool {
    let continues_word = |rest: &str| rest.starts_with(|next: char| next.is_ascii_alphanumeric());
    let mut after_stops = line.split(STOPS).skip(1);
    !after_stops.all(continues_word) || line.contains(FULL_WIDTH_STOPS)
}
