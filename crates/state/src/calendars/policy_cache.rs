//! Keeps what the engine has derived from the policies that changed last, so that it derives each state once.
//!
//! A publication is needed several times: for calendars, for sign-off requests, for its delivery, and again in a later step, when
//! all offices hold it. A value is taken out for each use, and put back with whatever that use added.
//!
//! A value stays valid as long as a reader's [cached text](fasti_model::read_cache) would: until a new day, an entry about the
//! policy or a successor, or a change of the [`Premises`], such as an erasure.

use std::collections::VecDeque;

use fasti_model::read_cache::Stamp;
use fasti_policy as policy;

use super::CalendarState;
use super::reader_caches::Premises;
use crate::State;
use crate::caching::is_caching;

/// Enough for the publications that can arrive before the first of them settles.
const POLICIES_MAX: usize = 64;
/// A policy with a larger stored event is derived for each use, which bounds the cache's memory.
const ROW_BYTES_MAX: usize = 32 << 10;

/// Values by the UID of their policy. The one that was put back first is evicted first, unless another was demoted.
pub struct PolicyCache<T> {
    values: VecDeque<Cached<T>>,
}

struct Cached<T> {
    uid: String,
    premises: Premises,
    stamp: Stamp,
    value: T,
}

impl<T> Default for PolicyCache<T> {
    fn default() -> Self {
        Self { values: VecDeque::new() }
    }
}

impl<T> PolicyCache<T> {
    /// Removes a policy's value, and returns it unless it is outdated.
    pub fn take(&mut self, state: State<'_>, uid: &str) -> Option<T> {
        let cached = self.remove(uid)?;
        let is_current = cached.premises == state.calendars.premises(state.log)
            && Some(cached.stamp) == stamp(state, uid);
        is_current.then_some(cached.value)
    }

    /// Keeps a value that was derived from the present state. It is dropped if the event is not a policy, or cannot be cached.
    pub fn put(&mut self, state: State<'_>, uid: &str, value: T) {
        let State { log, calendars } = state;
        self.forget(uid);
        if !accepts(calendars, uid) || calendars.has_read_failed(log) {
            return;
        }
        let Some(stamp) = stamp(state, uid) else { return };

        if self.values.len() == POLICIES_MAX {
            self.values.pop_front();
        }
        let premises = calendars.premises(log);
        self.values.push_back(Cached { uid: uid.to_owned(), premises, stamp, value });
    }

    /// Makes a policy's value the next to be evicted.
    pub fn demote(&mut self, uid: &str) {
        if let Some(cached) = self.remove(uid) {
            self.values.push_front(cached);
        }
    }

    /// Drops the value for a policy's UID.
    pub fn forget(&mut self, uid: &str) {
        self.remove(uid);
    }

    /// Drops the values whose premises have changed. Call it at the end of each step, so that no erased text stays in memory.
    pub fn drop_outdated(&mut self, state: State<'_>) {
        if !self.values.is_empty() {
            let premises = state.calendars.premises(state.log);
            self.values.retain(|cached| cached.premises == premises);
        }
    }

    /// All values, current or not.
    #[cfg(feature = "mutations")]
    pub fn values(&self) -> impl Iterator<Item = &T> {
        self.values.iter().map(|cached| &cached.value)
    }

    fn remove(&mut self, uid: &str) -> Option<Cached<T>> {
        let position = self.values.iter().position(|cached| cached.uid == uid)?;
        self.values.remove(position)
    }
}

/// Whether an event has a policy's UID, and is small enough to be cached.
pub fn accepts(calendars: &CalendarState, uid: &str) -> bool {
    is_caching()
        && policy::candidate_id(uid).is_some()
        && calendars.projection().row_bytes(uid) <= ROW_BYTES_MAX
}

fn stamp(state: State<'_>, uid: &str) -> Option<Stamp> {
    state.calendars.stamp(state.log, uid, state.log.graph().len(), |uid| {
        state.calendars.documents().extent(uid)
    })
}
