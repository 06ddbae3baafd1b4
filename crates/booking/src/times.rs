//! An interval index that finds the claims overlapping a span without a full scan.
//!
//! Rows sort by size class (the length, rounded up to a power of two) and then by start. A query scans one range per
//! class.

use fasti_replication::log::graph::Index;
use serde::{Deserialize, Serialize};

use super::claim::{Key, Span};
use super::rows::{Kind, Rows, parse_timed, timed};

/// One index of a resource's claims.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub(super) struct Times {
    kind: Kind,
    resource: Index,
    /// A bit for each class that ever had a row.
    classes: u64,
}

impl Times {
    pub(super) fn new(kind: Kind, resource: Index) -> Self {
        Self { kind, resource, classes: 0 }
    }

    pub(super) fn add(&mut self, rows: &mut Rows, key: Key, span: Span) {
        self.classes |= 1 << span.class();
        rows.put(&self.key(span.class(), span.start, key), &span.end);
    }

    pub(super) fn remove(&self, rows: &mut Rows, key: Key, span: Span) {
        rows.remove(&self.key(span.class(), span.start, key));
    }

    /// At most `limit` of the claims that overlap a span, in no particular order.
    pub(super) fn overlapping(&self, rows: &Rows, span: Span, limit: usize) -> Vec<(Key, Span)> {
        let mut found = Vec::new();
        for class in (0..u64::BITS).filter(|class| self.classes >> class & 1 == 1) {
            if found.len() == limit {
                break;
            }
            // A claim of this class that starts any earlier ends before the span.
            let early = span.start.saturating_sub_unsigned(1 << class).min(span.end);
            let lowest = |start| self.key(class, start, Key { book: 0, slot: 0 });
            rows.scan(&lowest(early), &lowest(span.end), |row, end| {
                let claim = rows.parsed(parse_timed(row));
                let claim = claim.map(|(start, key)| (key, Span { start, end }));
                found.extend(claim.filter(|(_, taken)| taken.overlaps(span)));
                found.len() < limit
            });
        }
        found
    }

    fn key(&self, class: u32, start: i64, key: Key) -> Vec<u8> {
        self.kind.key(&[&self.resource.to_be_bytes(), &[class as u8], &timed(start, key)])
    }
}
