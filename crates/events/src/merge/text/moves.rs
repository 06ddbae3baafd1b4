//! Finds text that leaves one of a side's hunks and arrives in another.

use super::hunks::{self, Hunk};
use super::similarity::{Overlaps, SIMILAR, Words, can_compare};
use super::units::{Dictionary, Unit, Wording};

/// The sentences that a side removes, or those that it adds.
#[derive(Default)]
struct Sentences {
    sources: Vec<Source>,
    words: Vec<Words>,
    /// Of an edited sentence, only the words that its other version lacks.
    changed_words: Vec<Words>,
}

struct Source {
    hunk: usize,
    wording: Wording,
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
    let (mut removed, mut added) = (Sentences::default(), Sentences::default());
    for (index, hunk) in own {
        let [old, mut new] = [hunk.old, hunk.new].map(|units| dictionary.sentences(units));
        hunks::identify(dictionary, &old, &mut new)?;
        for change in hunks::of_side(side, &old, &new) {
            removed.extend(index, change.old, change.new.first().filter(|_| change.is_edit()));
            added.extend(index, change.new, change.old.first().filter(|_| change.is_edit()));
        }
        if !can_compare(removed.words.len(), added.words.len()) {
            return None;
        }
    }
    let whole = Overlaps::new(&removed.words, &added.words)?;
    let changed = Overlaps::new(&removed.changed_words, &added.changed_words)?;
    let ends = |(i, j): (usize, usize)| {
        let (from, to) = (&removed.sources[i], &added.sources[j]);
        // Two edits often remove and add the same common word.
        let is_similar = !(from.is_edited && to.is_edited) && changed.similarity(i, j) >= SIMILAR;
        // A sentence that moves to the place of a similar one looks like an edit of that one.
        let score = whole.similarity(i, j);
        let is_closer = score >= SIMILAR && score > from.edit_similarity.max(to.edit_similarity);
        let is_move =
            from.hunk != to.hunk && (from.wording == to.wording || is_similar || is_closer);
        is_move.then_some((from.hunk, to.hunk))
    };
    Some(whole.pairs().filter_map(ends).collect())
}

impl Sentences {
    fn extend(&mut self, hunk: usize, sentences: &[Unit<'_>], other_version: Option<&Unit<'_>>) {
        let kept = Words::of(other_version.map_or("", |other| &other.text));
        for sentence in sentences {
            let (words, wording) = (Words::of(&sentence.text), sentence.wording);
            let (is_edited, edit_similarity) = (other_version.is_some(), words.similarity(&kept));
            self.sources.push(Source { hunk, wording, is_edited, edit_similarity });
            self.changed_words.push(words.without(&kept));
            self.words.push(words);
        }
    }
}
