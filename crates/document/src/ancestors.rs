//! A set of changes, by their positions in a history.
//!
//! A history numbers a document's changes from 0, each after its dependencies. The usual set is one change with all
//! that it descends from: `[0..7, 9..10]` is change 9, which was made without knowing changes 7 and 8.

use std::ops::Range;

/// Sorted ranges with gaps between them. Most changes descend from all earlier ones, and need one range.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub(crate) struct Ancestors(Vec<Range<usize>>);

impl Ancestors {
    pub(crate) fn from_ranges(ranges: impl IntoIterator<Item = Range<usize>>) -> Self {
        let mut ranges = Vec::from_iter(ranges.into_iter().filter(|range| !range.is_empty()));
        ranges.sort_by_key(|range| range.start);
        ranges.dedup_by(|next, kept| {
            let touches = next.start <= kept.end;
            if touches {
                kept.end = kept.end.max(next.end);
            }
            touches
        });
        ranges.shrink_to_fit();
        Self(ranges)
    }

    pub(crate) fn ranges(&self) -> impl DoubleEndedIterator<Item = Range<usize>> {
        self.0.iter().cloned()
    }

    pub(crate) fn contains(&self, position: usize) -> bool {
        let next = self.0.get(self.0.partition_point(|range| range.end <= position));
        next.is_some_and(|range| range.start <= position)
    }
}
