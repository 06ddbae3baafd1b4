//! Counts how many places of a resource some occurrences take at each moment.
//!
//! A buffer separates different events. So consecutive occurrences of one event take one place, even where their buffers overlap.
//! For example, an all-day event on four days in a row takes one place at midnight, and not two.

use fasti_replication::bodies::resource::Terms;

use super::claim::Span;

/// One occurrence in a resource.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Usage<'a> {
    /// Its event's UID.
    pub uid: &'a str,
    /// Its time.
    pub span: Span,
    /// Its time with the buffers before and after.
    pub reach: Span,
}

/// The intervals in which some occurrences each take one place.
pub struct Load(Vec<Span>);

impl Load {
    /// The load of these occurrences, in any order.
    pub fn of<'a>(usages: impl IntoIterator<Item = Usage<'a>>) -> Self {
        let mut usages: Vec<Usage<'a>> = usages.into_iter().collect();
        usages.sort_unstable();

        let continues = |first: &Usage<'_>, next: &Usage<'_>| {
            first.uid == next.uid
                && first.span.end <= next.span.start
                && first.reach.overlaps(next.reach)
        };
        let runs = usages.chunk_by(continues);
        let reaches = runs.filter_map(|run| run.iter().map(|usage| usage.reach).reduce(Span::hull));
        Self(reaches.collect())
    }

    /// A load in which each interval takes a place of its own.
    pub(super) fn of_separate(reaches: impl IntoIterator<Item = Span>) -> Self {
        Self(reaches.into_iter().collect())
    }

    /// The most places that are taken at any moment of a span.
    pub fn peak(&self, within: Span) -> u32 {
        let mut in_use = 0;
        let mut peak = 0;
        for (_, change) in self.edges(within) {
            in_use += change;
            peak = peak.max(in_use);
        }
        peak.unsigned_abs()
    }

    /// The longest spans inside `within` in which another event fits, allowing for its buffers.
    pub fn free(&self, within: Span, terms: Terms) -> Vec<Span> {
        let all = within.with_buffers(terms);
        let capacity = terms.capacity.cast_signed();
        let mut edges = self.edges(all);
        // This last edge closes a gap that is still open at the end.
        edges.push((all.end, capacity));
        edges.sort_unstable();

        let mut free = Vec::new();
        let mut in_use = 0;
        let mut free_since = Some(all.start);
        for (at, change) in edges {
            in_use += change;
            let is_full = in_use >= capacity;
            match free_since {
                Some(since) if is_full => {
                    let start = since + i64::from(terms.before);
                    let end = at - i64::from(terms.after);
                    if start < end {
                        free.push(Span { start, end });
                    }
                    free_since = None;
                }
                None if !is_full => free_since = Some(at),
                _ => {}
            }
        }
        free
    }

    /// The starts (+1) and ends (-1) of the intervals that overlap a span. At the same moment, ends come before starts.
    fn edges(&self, within: Span) -> Vec<(i64, i32)> {
        let taken = self.0.iter().filter(|taken| taken.overlaps(within));
        let mut edges: Vec<(i64, i32)> =
            taken.flat_map(|taken| [(taken.start.max(within.start), 1), (taken.end, -1)]).collect();
        edges.sort_unstable();
        edges
    }
}
