//! Reads the log entries of a report bundle from the exporting node's disk.
//!
//! Each office's log is a hash chain in which only some entries are signed. So a bundle needs whole runs. If a report covers
//! Denver's entries up to number 7, and Denver next signed number 9, the bundle also needs 8 and 9. Those are *beyond* the
//! report, and only lead to the signature.
//!
//! A bundle for one policy has only the hashes of the bodies of entries about other events.

use std::collections::BTreeSet;

use fasti_base::disk::{Disk, DiskError};
use fasti_base::ids::EntryHash;
use fasti_replication::log::entry::{Erased, Link, Run};
use fasti_replication::log::{Chunks, Entries};
use fasti_replication::statement::{RECEIPT, is_for_all};

use super::{Record, Sealed};
use crate::model::evidence::{Evidence, Selection};

impl Evidence {
    /// Reads the bundle's entries from the exporting node's disk, and passes them to `take`.
    ///
    /// # Errors
    /// If the disk cannot be read, or `take` fails.
    pub fn entries<E: From<DiskError>>(
        &self,
        disk: &dyn Disk,
        mut take: impl FnMut(Record) -> Result<(), E>,
    ) -> Result<(), E> {
        let Selection { inside: clock, length, bodies, .. } = &self.selection;
        let mut entries = Entries::new(disk);
        let mut chunks = Chunks::new();
        // The last entry of each run that has not reached a signature yet.
        let mut unsigned: BTreeSet<EntryHash> = BTreeSet::new();
        // The entries outside the report that are needed to reach one.
        let mut beyond = BTreeSet::new();

        // Past the report's `length`, read on only until each run has its signature.
        for at in 0.. {
            if at >= *length && unsigned.is_empty() {
                break;
            }
            let is_inside = at < *length && entries.is_in(at, clock)?;
            if !is_inside && unsigned.is_empty() {
                continue;
            }

            let mut row = entries.row(at)?;
            let continues_run = unsigned.remove(&row.entry.prev);
            if !is_inside && !continues_run {
                continue;
            }

            if bodies.as_ref().is_some_and(|wanted| !wanted.contains(&at)) {
                omit_body(&mut row.entry.link);
            }
            if !is_inside {
                beyond.insert(row.hash);
            }
            if row.signature.is_none() {
                unsigned.insert(row.hash);
            }
            if let Some(runs) = chunks.add(row) {
                take(seal(runs, &beyond))?;
            }
        }
        take(seal(chunks.finish(), &beyond))
    }
}

/// Replaces the body of an entry about another event with its hash.
fn omit_body(link: &mut Link) {
    // Receipts contain only hashes.
    if is_for_all(link.kind) || link.kind == RECEIPT {
        return;
    }
    if let Ok(body) = &link.body {
        link.body = Err(Erased(body.commitment()));
    }
}

/// Makes a record of some runs, each with the number of its entries that are beyond the report.
fn seal(runs: Vec<Run>, beyond: &BTreeSet<EntryHash>) -> Record {
    let sealed = |run: Run| {
        let hashes = if beyond.is_empty() { Vec::new() } else { run.hashes() };
        let beyond = hashes.iter().rev().take_while(|hash| beyond.contains(*hash)).count() as u32;
        Sealed { run, beyond }
    };
    Record::Entries(runs.into_iter().map(sealed).collect())
}
