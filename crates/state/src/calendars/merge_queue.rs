//! A persistent queue of events whose merged state is behind the log.
//!
//! Large bundles, removals and erasures can affect many events. They are merged a few per step, so
//! that requests do not wait.
//!
//! If this release cannot merge an event, its job stays in the table as *failed*. It is then skipped until another release runs.

use std::cell::OnceCell;

use fasti_base::disk::{Pages, Table};
use fasti_replication::log::graph::Index;
use fasti_replication::log::row::Release;
use serde::{Deserialize, Serialize};

/// Events per step.
const BATCH: usize = 16;

/// The events whose entries are stored, but not yet merged.
#[derive(Clone)]
pub struct MergeQueue {
    pages: Pages,
    /// False only if the table is known to have no work for this release.
    is_pending: bool,
    /// The number of rows. It is counted at its first use, which a reader of a snapshot never makes.
    length: OnceCell<u64>,
}

/// A row of [`Table::Refolds`], by UID.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub(crate) struct Job {
    /// The entry to which followers see the change attributed.
    pub(crate) cause: Index,
    /// Whether earlier entries were accepted or rejected since the last merge. Otherwise only the newest entries are unmerged.
    pub(crate) from_scratch: bool,
    /// The release that failed at this job. Another release tries again.
    failed: Option<Release>,
}

impl MergeQueue {
    pub(super) fn open(pages: Pages) -> Self {
        Self { pages, is_pending: true, length: OnceCell::new() }
    }

    pub(super) fn pages(&self) -> &Pages {
        &self.pages
    }

    pub(super) fn pages_mut(&mut self) -> &mut Pages {
        &mut self.pages
    }

    /// False only if the queue is known to have no work for this release.
    pub fn is_pending(&self) -> bool {
        self.is_pending
    }

    /// Like [`Self::is_pending`], but exact. It reads the table, so it also suits a snapshot.
    pub fn has_work(&self) -> bool {
        let mut has_work = false;
        self.pages.each(Table::Refolds, &[], |_, row| {
            let job = postcard::from_bytes::<Job>(row).ok();
            has_work = job.is_some_and(|job| job.failed != Some(Release::THIS));
            !has_work
        });
        has_work
    }

    pub(crate) fn contains(&self, uid: &str) -> bool {
        self.is_pending && self.get(uid).is_some_and(|job| job.failed.is_none())
    }

    /// The number of queued events.
    pub fn count(&self) -> u64 {
        if !self.is_pending {
            return 0;
        }
        *self.length.get_or_init(|| {
            let mut count = 0;
            self.pages.each(Table::Refolds, &[], |_, _| {
                count += 1;
                true
            });
            count
        })
    }

    /// Queues an event to be merged from its first entry.
    pub(crate) fn rebuild(&mut self, uid: &str, cause: Index) {
        self.push(uid, cause, true);
    }

    /// Queues an event's newest entries.
    pub(super) fn postpone(&mut self, uid: &str, cause: Index) {
        self.push(uid, cause, self.get(uid).is_some_and(|job| job.from_scratch));
    }

    /// Leaves an event for the next release. Returns false if this release failed at it before.
    pub(crate) fn mark_failed(&mut self, uid: &str, cause: Index) -> bool {
        let failed = Some(Release::THIS);
        let is_new = self.get(uid).is_none_or(|job| job.failed != failed);
        if is_new {
            self.put(uid, Job { cause, from_scratch: true, failed });
        }
        is_new
    }

    /// Removes and returns an event's job.
    pub(crate) fn take(&mut self, uid: &str) -> Option<Job> {
        if !self.contains(uid) {
            return None;
        }
        let job = self.get(uid)?;
        self.remove(uid);
        Some(job)
    }

    /// Removes and returns the next jobs.
    pub(crate) fn take_batch(&mut self) -> Vec<(String, Job)> {
        let mut jobs = Vec::new();
        if !self.is_pending {
            return jobs;
        }
        self.pages.each(Table::Refolds, &[], |uid, row| {
            if let Ok(job) = postcard::from_bytes::<Job>(row)
                && job.failed != Some(Release::THIS)
            {
                jobs.push((String::from_utf8_lossy(uid).into_owned(), job));
            }
            jobs.len() <= BATCH
        });

        self.is_pending = jobs.len() > BATCH;
        jobs.truncate(BATCH);
        jobs.iter().for_each(|(uid, _)| self.remove(uid));
        jobs
    }

    fn get(&self, uid: &str) -> Option<Job> {
        self.pages.read_as(Table::Refolds, uid.as_bytes())
    }

    fn push(&mut self, uid: &str, cause: Index, from_scratch: bool) {
        self.put(uid, Job { cause, from_scratch, failed: None });
        self.is_pending = true;
    }

    fn put(&mut self, uid: &str, job: Job) {
        if let Some(length) = self.length.get_mut()
            && self.pages.read(Table::Refolds, uid.as_bytes()).is_none()
        {
            *length += 1;
        }
        self.pages.put_as(Table::Refolds, uid.as_bytes(), &job);
    }

    /// Call only for an event that has a job.
    fn remove(&mut self, uid: &str) {
        if let Some(length) = self.length.get_mut() {
            *length = length.saturating_sub(1);
        }
        self.pages.remove(Table::Refolds, uid.as_bytes());
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use fasti_base::disk::Memory;

    use super::*;

    #[test]
    fn the_count_follows_the_jobs() {
        let mut queue = MergeQueue::open(Pages::new(Arc::new(Memory::default())));
        (0..2 * BATCH).for_each(|number| queue.postpone(&format!("e{number}"), 0));
        let all = 2 * BATCH as u64;
        assert_eq!(queue.count(), all);

        queue.rebuild("e0", 1);
        queue.rebuild("new", 1);
        queue.mark_failed("failed", 1);
        assert_eq!(queue.count(), all + 2);

        assert!(queue.take("new").is_some());
        assert!(queue.take("unknown").is_none());
        queue.take_batch();
        assert_eq!(queue.count(), all + 1 - BATCH as u64);
    }
}
