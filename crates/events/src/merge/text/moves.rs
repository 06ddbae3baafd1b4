//! Finds *moves*: text that leaves one place and arrives at another, possibly reworded.
//!
//! A move looks like two unrelated hunks, but they must be accepted or refused together. Similarities are percentages of common
//! words.
//!
//! For example, one side moves a sentence to another section, while a second side rewords it in place. If the removal lost that
//! clash and the insertion still applied, the result would have the sentence twice.

use super::hunks::{self, Hunk};
use super::similarity::{Overlaps, SIMILAR, Words, can_compare};
use super::units::{Dictionary, Unit, Wording};

/// The sentences that a side removes, or those that it adds. The three lists are parallel.
#[derive(Default)]
struct Sentences {
    sources: Vec<SentenceOrigin>,
    words: Vec<Words>,
    /// Of an edited sentence, only the words that its other version lacks.
    changed_words: Vec<Words>,
}

/// The origin of a removed or added sentence.
struct SentenceOrigin {
    hunk: usize,
    wording: Wording,
    /// Whether the hunk has another version of the sentence, so that it was reworded in place.
    is_edited: bool,
    /// The similarity to its other version, or 0 if it is not edited.
    edit_similarity: usize,
}

/// The two ends of each of a side's moves, as indexes into `all`. `None` if it changes too many sentences to compare them.
pub(super) fn find(
    dictionary: &Dictionary,
    all: &[Hunk<'_>],
    side: usize,
) -> Option<Vec<(usize, usize)>> {
    let own = Vec::from_iter(all.iter().enumerate().filter(|(_, hunk)| hunk.side == side));
    if own.len() < 2 {
        return Some(Vec::new());
    }

    let mut removed = Sentences::default();
    let mut added = Sentences::default();
    for (index, hunk) in own {
        // Comparing the hunk by sentence leaves out the sentences that it keeps.
        let old = dictionary.sentences(hunk.old);
        let mut new = dictionary.sentences(hunk.new);
        hunks::identify(dictionary, &old, &mut new)?;
        for change in hunks::of_side(side, &old, &new) {
            if change.is_edit() {
                removed.extend(index, change.old, change.new.first());
                added.extend(index, change.new, change.old.first());
            } else {
                removed.extend(index, change.old, None);
                added.extend(index, change.new, None);
            }
        }
        if !can_compare(removed.words.len(), added.words.len()) {
            return None;
        }
    }

    let whole = Overlaps::new(&removed.words, &added.words)?;
    let changed = Overlaps::new(&removed.changed_words, &added.changed_words)?;
    let mut moves = Vec::new();
    for (i, j) in whole.pairs() {
        let from = &removed.sources[i];
        let to = &added.sources[j];
        if is_move(from, to, whole.similarity(i, j), changed.similarity(i, j)) {
            moves.push((from.hunk, to.hunk));
        }
    }
    Some(moves)
}

/// Whether an added sentence may be a removed one, given the similarity of all their words and of their changed words.
fn is_move(
    from: &SentenceOrigin,
    to: &SentenceOrigin,
    similarity: usize,
    changed_similarity: usize,
) -> bool {
    if from.hunk == to.hunk {
        return false;
    }

    // Two edits often remove and add the same common word.
    let are_both_edited = from.is_edited && to.is_edited;
    let shares_changed_words = !are_both_edited && changed_similarity >= SIMILAR;
    // A sentence that moves to the place of a similar one looks like an edit of that one.
    let is_closer_than_edits =
        similarity >= SIMILAR && similarity > from.edit_similarity.max(to.edit_similarity);
    from.wording == to.wording || shares_changed_words || is_closer_than_edits
}

impl Sentences {
    /// Adds sentences of a hunk. For an edit, `other_version` is the sentence that they replace, or that replaces them.
    fn extend(&mut self, hunk: usize, sentences: &[Unit<'_>], other_version: Option<&Unit<'_>>) {
        let kept = Words::of(other_version.map_or("", |other| &other.text));
        for sentence in sentences {
            let words = Words::of(&sentence.text);
            self.sources.push(SentenceOrigin {
                hunk,
                wording: sentence.wording,
                is_edited: other_version.is_some(),
                edit_similarity: words.similarity(&kept),
            });
            self.changed_words.push(words.without(&kept));
            self.words.push(words);
        }
    }
}
