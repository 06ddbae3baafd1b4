//! Splits a text into blocks: its lines, joined wherever a line break may be only a wrap.

use std::ops::Range;

use super::marks::{Mark, Symbol};
use super::sentences::{self, FULL_WIDTH_STOPS, STOPS};
use super::spans::{Gap, Span, is_space};

/// A line below this length was probably ended on purpose.
const SHORT_BYTES: usize = 24;
/// A line of this length may have reached the margin.
const FULL_BYTES: usize = 60;

/// A line that is not blank.
struct Line<'a> {
    span: Span<'a>,
    /// Its mark and its text.
    whole: &'a str,
    /// The position of its text, after the mark.
    range: Range<usize>,
    /// The number of characters in its mark.
    margin: usize,
}

/// A text's blocks. A line that `is_known` as a block of the base starts one.
pub(super) fn split<'a>(text: &'a str, is_known: &dyn Fn(&str) -> bool) -> Vec<Span<'a>> {
    let mut blocks = Vec::new();
    for mut rest in lines(text).chunk_by(|_, next| !Gap::new(next.span.gap).has_blank_line()) {
        let is_prose = rest.len() > 1 && rest.iter().any(|line| contains_stop(line.whole));
        while let Some(first) = rest.first() {
            let is_wrap = |pair: &&[Line<'_>]| {
                can_continue(first, &pair[1])
                    && may_wrap(&pair[0], &pair[1], is_prose || !first.span.mark.is_plain())
                    && !is_known(pair[1].span.text)
            };
            let wraps = rest.windows(2).take_while(is_wrap).count();
            let text = &text[first.range.start..rest[wraps].range.end];
            blocks.push(Span { text, ..first.span });
            rest = &rest[wraps + 1..];
        }
    }
    blocks
}

fn lines(text: &str) -> Vec<Line<'_>> {
    let (mut lines, mut start, mut end) = (Vec::new(), 0, 0);
    for raw in text.split_inclusive('\n') {
        let whole = raw.trim_end_matches(is_space);
        if !whole.is_empty() {
            let (mark, rest) = Mark::parse(whole);
            let span = Span { gap: &text[end..start], mark, text: rest };
            end = start + whole.len();
            let (range, margin) = (end - rest.len()..end, mark.text.chars().count());
            lines.push(Line { span, whole, range, margin });
        }
        start += raw.len();
    }
    lines
}

/// Whether the marks allow a line in the block that starts with `first`.
fn can_continue(first: &Line<'_>, line: &Line<'_>) -> bool {
    match (first.span.mark.symbol, line.span.mark) {
        (Some(Symbol::Heading(_) | Symbol::TableRow), _) => false,
        (_, Mark { symbol: Some(_), .. }) => false,
        // A wrap can put a number such as "(10)" at the start of a line.
        (_, Mark { label: Some(_), indent, .. }) => indent == first.margin,
        _ => true,
    }
}

/// Whether a sentence may continue across a line break. Outside prose, short lines are a list without bullets.
fn may_wrap(previous: &Line<'_>, line: &Line<'_>, is_prose: bool) -> bool {
    let (length, Span { mark, text, .. }) = (previous.whole.len(), line.span);
    if sentences::surely_ends(previous.whole, text) || previous.whole.ends_with(':') {
        let is_mid_sentence = |first| matches!(first, 'a'..='z' | '0'..='9' | '$' | '§');
        return length >= SHORT_BYTES && mark.label.is_none() && text.starts_with(is_mid_sentence);
    }
    let names_field = text.split(' ').next().is_some_and(|word| word.ends_with(':'));
    match length {
        FULL_BYTES.. => true,
        SHORT_BYTES.. if !names_field => is_prose,
        _ => is_prose && !sentences::can_start(text),
    }
}

fn contains_stop(line: &str) -> bool {
    let is_in_word = |rest: &str| rest.starts_with(|next: char| next.is_ascii_alphanumeric());
    !line.split(STOPS).skip(1).all(is_in_word) || line.contains(FULL_WIDTH_STOPS)
}
