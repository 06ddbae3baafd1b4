//! Reuses the records of the policies that changed last, with all parts that were computed so far.
//!
//! Only the engine does so, at the end of a step, when no command can change or undo an entry. A record borrows the log, so the
//! [`PolicyCache`] holds it without its scope.

use super::versions::Listing;
use super::{Cache, PolicyRecord, WorkingSource};
use crate::State;
use crate::calendars::policy_cache::PolicyCache;
use crate::rules::adoption::Scope;
use crate::rules::lifecycle::Lifecycle;

/// The records of the policies that changed last, so that the next step need not derive them again.
#[derive(Default)]
pub struct RecentRecords(PolicyCache<Detached>);

/// The parts of a record that take work to compute.
struct Detached {
    lifecycle: Lifecycle,
    has_status_edits: bool,
    cache: Cache,
}

impl RecentRecords {
    /// Takes out a policy's present record, if it is cached. Give it back with [`Self::keep`].
    pub fn take<'a>(&mut self, state: State<'a>, uid: &str) -> Option<PolicyRecord<'a>> {
        let Detached { lifecycle, has_status_edits, cache } = self.0.take(state, uid)?;
        let scope = Scope::now(state);
        Some(PolicyRecord {
            scope,
            uid: uid.to_owned(),
            today: state.calendars.today(),
            statements: scope.statements(uid),
            lifecycle,
            listing: Listing::All,
            has_status_edits,
            working_source: WorkingSource::Stored,
            assumes_approval: false,
            cache,
        })
    }

    /// Keeps a record of all entries, today. It is dropped if its event is gone, or is an ordinary one.
    pub fn keep(&mut self, record: PolicyRecord<'_>) {
        let state = record.scope.state;
        let loaded = record.load();
        if loaded.exists && PolicyRecord::is_needed(state.calendars, &loaded.copy) {
            let PolicyRecord { uid, lifecycle, has_status_edits, cache, .. } = record;
            self.0.put(state, &uid, Detached { lifecycle, has_status_edits, cache });
        }
    }

    /// Reads the result of [`PolicyRecord::now`]. `None` if the event does not exist.
    pub(crate) fn read<T>(
        &mut self,
        state: State<'_>,
        uid: &str,
        read: impl FnOnce(&PolicyRecord<'_>) -> T,
    ) -> Option<T> {
        let cached = self.take(state, uid);
        let record = cached.or_else(|| PolicyRecord::now(state, uid).existing())?;
        let result = read(&record);
        self.keep(record);
        Some(result)
    }

    /// See [`PolicyCache::demote`].
    pub fn demote(&mut self, uid: &str) {
        self.0.demote(uid);
    }

    pub(crate) fn forget(&mut self, uid: &str) {
        self.0.forget(uid);
    }

    /// See [`PolicyCache::drop_outdated`].
    pub fn drop_outdated(&mut self, state: State<'_>) {
        self.0.drop_outdated(state);
    }

    /// The versions in each record, so that a test can look for erased content.
    #[cfg(feature = "mutations")]
    pub fn texts(&self) -> impl Iterator<Item = String> {
        self.0.values().map(|Detached { lifecycle, cache, .. }| {
            let working = cache.working.get().map(|loaded| &loaded.copy);
            let adopted = lifecycle.separate_content();
            format!("{working:?} {adopted:?} {:?} {:?}", cache.view, cache.effective)
        })
    }
}
