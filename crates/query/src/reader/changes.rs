//! The change feed: the events that have changed on this node, in order.
//!
//! The feed lists each log entry that took effect here, and each local change without one, such as a user's new reminder. Each
//! has a rising number. The *numbering* identifies that sequence: after a restore it is a new one, and earlier numbers are
//! invalid.

use std::ops::Range;

use fasti_base::disk::{DiskError, Table, decoded, read, scan};
use fasti_model::lists::Page;
use fasti_model::{Appended, EventView, Version};
use fasti_replication::log::Entries;
use fasti_replication::log::row::Row;
use fasti_replication::statement::Statement;
use fasti_state::calendars::projection::is_event;
use fasti_state::calendars::rows::{
    CHANGES, ChangeRow, LAST_NUMBER, NUMBERING, SKIPPED_NUMBERS, change_place, last_in,
};

use super::Reader;

/// One change, whatever the viewer may see.
pub(super) struct Change {
    pub(super) number: u64,
    /// The entry that caused it. `None` for a local change.
    pub(super) row: Option<Row>,
    /// The affected events.
    pub(super) uids: Vec<String>,
}

impl Reader<'_> {
    /// The number of the last change; 0 before the first.
    pub fn last_number(&self) -> Result<u64, DiskError> {
        self.fact(LAST_NUMBER)
    }

    /// The number of the last change in a calendar; 0 before the first.
    pub fn last_number_in(&self, calendar: &str) -> Result<u64, DiskError> {
        Ok(read(self.disk, Table::Meta, &last_in(calendar))?.unwrap_or_default())
    }

    /// Identifies the sequence of change numbers. When it changes, earlier numbers are invalid.
    pub fn numbering(&self) -> Result<u64, DiskError> {
        Ok(self.fact::<u64>(NUMBERING)? ^ self.selection_fingerprint())
    }

    /// The number that lies `count` changes before another. Numbers have a gap after a restore.
    pub fn number_before(&self, number: u64, count: u64) -> Result<u64, DiskError> {
        let gaps: Vec<Range<u64>> = self.fact(SKIPPED_NUMBERS)?;
        let mut found = number.saturating_sub(count);
        for gap in gaps.iter().rev().filter(|gap| gap.end <= number) {
            // The gap's numbers are not changes, so counting back into it continues before it.
            if found < gap.end {
                found = found.saturating_sub(gap.end - gap.start);
            }
        }
        Ok(found)
    }

    /// A page of the changes after a number. Local changes are omitted.
    pub fn changes(&self, after: u64, limit: usize) -> Result<Page<Appended, u64>, DiskError> {
        let limit = limit.max(1);
        let mut changes = Vec::new();
        self.each_change(after, |Change { number, row, uids }| {
            let Some(row) = row else { return true };
            let author = row.entry.log.author;
            let time = row.entry.link.time;
            let person = match row.entry.link.body {
                Ok(body) => body.person.into(),
                Err(_) => String::new(),
            };
            changes.push(Appended { number, hash: row.hash, author, time, person, uids });
            changes.len() <= limit
        })?;

        for change in &mut changes {
            self.hide_secrets(change)?;
        }
        Ok(Page::cut(changes, limit, |last| last.number))
    }

    /// Removes other users' secret events from a change.
    pub fn hide_secrets(&self, change: &mut Appended) -> Result<(), DiskError> {
        for uid in std::mem::take(&mut change.uids) {
            if !self.hides(&uid)? {
                change.uids.push(uid);
            }
        }
        Ok(())
    }

    /// The current state of the events whose last change this was. A follower that catches up therefore gets each event once,
    /// however often it was edited.
    pub fn last_changed_by(
        &self,
        change: &Appended,
        version: Version,
    ) -> Result<Vec<EventView>, DiskError> {
        let mut events = Vec::new();
        for uid in change.uids.iter().filter(|uid| is_event(uid)) {
            let stored = self.stored(uid)?.filter(|stored| stored.number == change.number);
            let Some(stored) = stored else { continue };
            events.extend(self.view(uid, stored, version)?.map(EventView::read));
        }
        Ok(events)
    }

    /// Visits the changes after a number, in order, until `visit` returns false.
    pub(super) fn each_change(
        &self,
        after: u64,
        mut visit: impl FnMut(Change) -> bool,
    ) -> Result<(), DiskError> {
        let mut entries = Entries::new(self.disk);
        // The table has blocks of `CHANGES` changes, by the block's position.
        let (first_block, _) = change_place(after.saturating_add(1));
        scan(self.disk, Table::Changes, &[], &first_block, |key, block| {
            let position = key.try_into().map_err(|_| DiskError::damaged(Table::Changes))?;
            let changes: Vec<ChangeRow> = decoded(Table::Changes, block)?;
            let first_number = u64::from_be_bytes(position) * CHANGES as u64 + 1;

            for (number, ChangeRow { entry, uids }) in (first_number..).zip(changes) {
                if number <= after {
                    continue;
                }
                let row = entry.map(|entry| entries.row(entry)).transpose()?;
                // An edit's UID is only in its entry, so that erasing the entry removes it.
                let uids = uids.or_else(|| row.as_ref().map(edited)).unwrap_or_default();
                if !visit(Change { number, row, uids }) {
                    return Ok(false);
                }
            }
            Ok(true)
        })
    }
}

/// The event that an entry edits.
fn edited(row: &Row) -> Vec<String> {
    match Statement::of(&row.entry.link) {
        Ok(Statement::Edit(edit)) => vec![edit.uid],
        _ => Vec::new(),
    }
}
