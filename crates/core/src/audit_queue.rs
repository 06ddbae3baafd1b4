//! Carries the core's audit records across a crash.
//!
//! A step commits its records together with the action that they describe. The driver runs a step's effects before it
//! takes the next step, which therefore deletes them. Records that are still stored at startup are released again.

use fasti_base::disk::{Pages, Table};
use fasti_base::time::Instant;
use jiff::Timestamp;

/// The last step's records, each with its Unix time in milliseconds.
const ROW: &[u8] = b"audit/pending";

pub(crate) struct AuditQueue {
    /// The records that were stored at startup, with their times. The first step releases them.
    recovered: Vec<(i64, String)>,
    /// Whether [`ROW`] exists, so that another step must delete it.
    has_row: bool,
}

impl AuditQueue {
    pub(crate) fn open(pages: &Pages) -> Self {
        let recovered: Vec<(i64, String)> = pages.read_as(Table::Meta, ROW).unwrap_or_default();
        Self { has_row: !recovered.is_empty(), recovered }
    }

    pub(crate) fn next_due(&self) -> Option<(Instant, &'static str)> {
        self.has_row.then(|| (Instant::default(), "finish audit records"))
    }

    /// Stores a step's new records, and returns all that the step must release.
    pub(crate) fn step(&mut self, pages: &mut Pages, new: Vec<String>, now: i64) -> Vec<String> {
        let mut stored = std::mem::take(&mut self.recovered);
        let repeat = |(time, text): &(i64, String)| {
            let time = Timestamp::from_millisecond(*time).unwrap_or(Timestamp::UNIX_EPOCH);
            format!("{text} (at {time}; recovered after a restart)")
        };
        let released = stored.iter().map(repeat).chain(new.iter().cloned()).collect();

        stored.extend(new.into_iter().map(|text| (now, text)));
        if !stored.is_empty() {
            pages.put_as(Table::Meta, ROW, &stored);
        } else if self.has_row {
            pages.remove(Table::Meta, ROW);
        }
        self.has_row = !stored.is_empty();
        released
    }
}
