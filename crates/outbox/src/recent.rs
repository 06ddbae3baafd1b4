//! Keeps the policies that changed last from one step to the next.
//!
//! For example, a publication arrives. That step builds its record for calendars, and its delivery adds a digest of the terms. When
//! all offices hold the publication, a later step compares it with each system's copy again, and needs to compute neither.

use fasti_model::systems::DeliveryState;
use fasti_state::State;
use fasti_state::calendars::policy_cache::PolicyCache;
use fasti_state::rules::record::recent::RecentRecords;

use crate::current::{Current, Derived};

/// What the engine has derived from the policies that changed last.
#[derive(Default)]
pub struct RecentPolicies {
    /// The records of those policies.
    pub records: RecentRecords,
    /// The versions, digests and transitions that deliveries have derived from those records.
    derived: PolicyCache<Derived>,
}

impl RecentPolicies {
    /// Reads an event as [`Current::of`] does. Give it back with [`Self::keep`].
    pub(crate) fn read<'a>(
        &mut self,
        state: State<'a>,
        uid: &str,
        finality: DeliveryState,
    ) -> Current<'a> {
        let derived = self.derived.take(state, uid).unwrap_or_default();
        let cached_record = |policy: &str| self.records.take(state, policy);
        Current::reusing(state, uid, finality, cached_record, derived)
    }

    pub(crate) fn keep(&mut self, current: Current<'_>) {
        let state = current.state;
        let Current { uid, record, derived, .. } = current;
        if let Some(record) = record {
            self.records.keep(record);
            self.derived.put(state, &uid, derived);
        }
    }

    /// See [`PolicyCache::demote`].
    pub(crate) fn demote(&mut self, uid: &str) {
        self.records.demote(uid);
        self.derived.demote(uid);
    }

    /// Call for each event that a step has stored, because its record may be a new one.
    pub(crate) fn note_change(&mut self, uid: &str) {
        self.derived.forget(uid);
    }

    /// See [`PolicyCache::drop_outdated`].
    pub fn drop_outdated(&mut self, state: State<'_>) {
        self.records.drop_outdated(state);
        self.derived.drop_outdated(state);
    }

    /// All cached versions, so that a test can look for erased content.
    #[cfg(feature = "mutations")]
    pub fn texts(&self) -> Vec<String> {
        let derived = self.derived.values().map(|derived| format!("{derived:?}"));
        self.records.texts().chain(derived).collect()
    }
}
