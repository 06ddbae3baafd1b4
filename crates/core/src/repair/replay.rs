//! Reads a damaged log as signed bundles, the form in which a peer would send it.
//!
//! The stored log interleaves the offices' branches. Only some entries have a signature, which also covers the earlier ones in
//! their branch. So each branch is divided into runs at its signatures, and those are grouped into bundles.

use std::collections::BTreeMap;

use fasti_base::disk::{Disk, DiskError, Table};
use fasti_replication::log::block::BLOCK;
use fasti_replication::log::entry::{Bundle, ENTRIES_MAX, Entry, Run};
use fasti_replication::log::{Entries, count};

/// Passes on the readable entries in order, in the smallest bundles in which every run ends with a signature.
/// Returns a lower bound on the log's length.
pub(super) fn each_bundle(
    disk: &dyn Disk,
    mut accept: impl FnMut(&Bundle) -> Result<(), DiskError>,
) -> Result<u64, DiskError> {
    let length = known_length(disk)?;

    let mut entries = Entries::new(disk);
    let mut bundle = Bundle::new();
    let mut bundle_start = 0;
    // The runs that await a signature, by branch.
    let mut open: BTreeMap<u32, Vec<Entry>> = BTreeMap::new();
    let mut index = 0;
    // Entries can also be readable beyond the known length.
    while index < length || entries.node(index).is_ok() {
        let branch = entries.node(index).map(|node| node.branch);
        let row = entries.row(index);
        let fits_in_bundle = ((index - bundle_start) as usize) < ENTRIES_MAX;
        match (branch, row) {
            (Ok(branch), Ok(row)) if fits_in_bundle => {
                let mut run = open.remove(&branch).unwrap_or_default();
                run.push(row.entry);
                if let Some(signature) = row.signature {
                    let Entry { log, seq: first, prev, .. } = run[0];
                    let links = run.into_iter().map(|entry| entry.link).collect();
                    bundle.push(Run { log, first, prev, links, signature });
                } else {
                    open.insert(branch, run);
                }
            }
            // The entry is unreadable, or the bundle too long. Either way, the open runs get no signature.
            _ => open.clear(),
        }

        index += 1;
        if open.is_empty() {
            accept(&std::mem::take(&mut bundle))?;
            bundle_start = index;
        }
    }
    accept(&bundle)?;
    Ok(index.into())
}

/// A lower bound on the log's length. The stored length may be lost, but the keys of the blocks and of the bodies also show
/// how far the log went.
fn known_length(disk: &dyn Disk) -> Result<u32, DiskError> {
    let mut length = count(disk)?;
    for (table, entries_per_row) in [(Table::Entries, BLOCK), (Table::Young, 1)] {
        // An incomplete block ends the scan, and is counted as missing by the caller.
        let _ = disk.range(table, &[], &mut |key, _| {
            let number = key.first_chunk().map_or(0, |bytes| u32::from_be_bytes(*bytes));
            length = length.max(number.saturating_mul(entries_per_row).saturating_add(1));
            true
        });
    }
    Ok(length)
}
