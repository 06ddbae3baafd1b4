//! The three-way merge of texts from feature level 5 on: by block, and then by sentence.
//!
//! Each side gets a variant, in which it wins against the hunks that exclude its own. When in doubt, the merge reports a
//! conflict, and it never repairs a result. `docs/reference/text-merge.md` specifies each step.
//!
//! | Step | Modules |
//! |---|---|
//! | Split each version into [`units`] | [`blocks`], [`prefixes`], [`sentences`], [`spans`] |
//! | Compare each side with the base | [`hunks`], [`similarity`], [`moves`] |
//! | Decide which hunks exclude each other | [`clashes`] |
//! | Apply the hunks, once for each side as the winner | [`variants`] |
//! | Refuse a structure that no side wrote | [`check`], [`outline`], [`sections`] |
//! | From level 6 on, refuse a spliced sentence, or one under a heading that its author did not see | [`contexts`], [`headings`] |
//! | From level 6 on, refuse a change to a text that another side replaced | [`replacements`], [`scopes`], [`losses`] |
//! | Join the units | [`whitespace`] |
//!
//! A step returns `None` if the sides clash whole, which includes exceeding a limit on its work.

mod blocks;
mod check;
mod clashes;
mod contexts;
mod headings;
mod hunks;
mod losses;
mod moves;
mod outline;
mod prefixes;
#[cfg(test)]
mod properties;
mod replacements;
mod scopes;
mod sections;
mod sentences;
mod similarity;
mod spans;
#[cfg(test)]
mod tests;
mod units;
mod variants;
mod whitespace;

use std::borrow::Cow;
use std::ops::Range;

use fasti_base::level::Level;

use self::prefixes::Symbol;
use self::spans::{Span, collapse, is_space};
use self::units::{Dictionary, Scale, Unit};

/// The limit on the sentences of each version.
const SENTENCES_MAX: usize = 8192;

/// Each side's variant. The sides are distinct, differ from the base, and are ordered newest first.
pub(super) fn merge(level: Level, base: &str, sides: &[&str]) -> Option<Vec<String>> {
    let newline = merged_newline(base, sides);
    // All steps work with line feeds, and the result gets its kind of line break at the end.
    let texts = Vec::from_iter([base].iter().chain(sides).map(|text| text.replace("\r\n", "\n")));
    let texts = Vec::from_iter(texts.iter().map(String::as_str));
    let (base, sides) = texts.split_first()?;

    let dictionary = Dictionary::default();
    let (base_blocks, side_blocks) = dictionary.split(Scale::Blocks, base, sides);
    let base_sentences = bounded_sentences(&dictionary, &base_blocks)?;
    // Two texts that replace a blank one are alternatives, like two new texts.
    if base_sentences.is_empty() {
        return None;
    }
    let side_sentences = side_blocks.iter().map(|blocks| bounded_sentences(&dictionary, blocks));
    let side_sentences: Vec<_> = side_sentences.collect::<Option<_>>()?;
    let repeats = check::Repeats::new(&base_sentences, &side_sentences);

    let end = whitespace::choose(trailing_space(base), sides.iter().copied().map(trailing_space));
    let mut finished = Vec::with_capacity(sides.len());
    for variant in variants::merge(level, &dictionary, Scale::Blocks, base_blocks, side_blocks)? {
        // Repeats are counted in the finished text, because two copies of a sentence can be in different blocks.
        let blocks = dictionary.units(Scale::Blocks, &variant, &|_| false);
        if !repeats.allows(&dictionary.sentences(&blocks)) {
            return None;
        }
        let text = whitespace::keep_line_ends(&(variant + end), &texts);
        finished.push(text.replace('\n', newline));
    }
    Some(finished)
}

/// The parts of a text that different authors can write, independent of wrapping and indentation.
///
/// A part ends at every possible end of a sentence, because a merge can put two authors' sentences around a doubtful one.
pub(super) fn parts(text: &str) -> Vec<Cow<'_, str>> {
    let blocks = blocks::split(text, &|_| false).into_iter();
    let parts = blocks.flat_map(|block| {
        let fragments = sentences::fragments(block.text).map(|range| &block.text[range]);
        block.prefix.label.into_iter().chain(fragments)
    });
    parts.map(collapse).collect()
}

/// A text's whole sentences, independent of wrapping, indentation and numbering. A table's header is left out.
pub(super) fn whole_sentences(text: &str) -> Vec<Cow<'_, str>> {
    let blocks = blocks::split(text, &|_| false);

    let mut found = Vec::new();
    for (position, block) in blocks.iter().enumerate() {
        let is_header = blocks.get(position + 1).is_some_and(is_delimiter_row);
        if is_header || is_delimiter_row(block) {
            continue;
        }
        let sentences = sentences::split(block.text, &|_| false);
        found.extend(sentences.iter().map(|sentence| collapse(sentence.text)));
    }
    found
}

/// The byte ranges of a text's whole sentences. A block's first one includes its prefix.
pub(super) fn sentence_ranges(text: &str) -> Vec<Range<usize>> {
    let mut ranges = Vec::new();
    let mut block_end = 0;
    for block in blocks::split(text, &|_| false) {
        let mut position = block_end + block.gap.len();
        let mut prefix_bytes = block.prefix.text.len();
        block_end = position + prefix_bytes + block.text.len();

        for sentence in sentences::split(block.text, &|_| false) {
            let start = position + sentence.gap.len();
            position = start + prefix_bytes + sentence.text.len();
            ranges.push(start..position);
            prefix_bytes = 0;
        }
    }
    ranges
}

/// The base's kind of line break, unless a side changes it.
fn merged_newline(base: &str, sides: &[&str]) -> &'static str {
    let has_crlf = |text: &str| text.contains("\r\n");
    let uses_crlf = if has_crlf(base) {
        sides.iter().copied().all(has_crlf)
    } else {
        sides.iter().copied().any(has_crlf)
    };
    if uses_crlf { "\r\n" } else { "\n" }
}

/// The blocks' sentences. `None` beyond [`SENTENCES_MAX`].
fn bounded_sentences<'a>(dictionary: &Dictionary, blocks: &'a [Unit<'_>]) -> Option<Vec<Unit<'a>>> {
    let sentences = dictionary.sentences(blocks);
    (sentences.len() <= SENTENCES_MAX).then_some(sentences)
}

/// Whether a block is the row below a table's header, such as `|---|---|`.
fn is_delimiter_row(block: &Span<'_>) -> bool {
    let has_words = block.text.contains(char::is_alphanumeric);
    block.prefix.symbol == Some(Symbol::TableRow) && block.text.contains('-') && !has_words
}

fn trailing_space(text: &str) -> &str {
    &text[text.trim_end_matches(is_space).len()..]
}
