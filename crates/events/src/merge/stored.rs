//! The text merges of feature levels 2 to 4. Entries of those levels keep their results, so these rules never change.
//!
//! A hunk here replaces whole sentences. Each side gets a variant, in which it wins against the hunks that clash with its
//! own.

pub mod lines;
mod spacing;

use fasti_base::mutation::{Mutation, is};

use self::spacing::Spacing;
use super::hunks::Hunks;
use super::sequence;
use super::tokens::Tokens;

/// The merge of level 4, which treats a text as a flat list of sentences. `None` if the sides clash whole.
pub(super) fn merge_sentences(base: &str, sides: &[&str]) -> Option<Vec<String>> {
    if is(Mutation::MergeSentencesByBlock) {
        return super::text::merge(super::BLOCKS_LEVEL, base, sides);
    }

    let base = Tokens::of_text(base);
    // Two texts that replace a blank one are alternatives, like two new texts.
    if base.items.is_empty() {
        return None;
    }
    let hunks = Hunks::new(base, sides.iter().copied().map(Tokens::of_text).collect())?;

    let mut variants: Vec<Tokens<'_>> = Vec::new();
    for merged in sequence::merge(&hunks)? {
        let spacing = Spacing::new(&hunks, &merged.accepted, &merged.applied);
        let variant = spacing.join(&merged.placed, &merged.duplicates);
        // Whitespace alone is no conflict.
        let same = variants.iter().find(|earlier| earlier.items == variant.items);
        variants.push(same.cloned().unwrap_or(variant));
    }
    Some(variants.iter().map(to_text).collect())
}

/// Joins each sentence with the whitespace before it. The last gap follows the last sentence.
fn to_text(tokens: &Tokens<'_>) -> String {
    let items = tokens.items.iter().chain([&""]);
    tokens.gaps.iter().zip(items).flat_map(|(gap, item)| [*gap, *item]).collect()
}
