//! Limits concurrent large requests, because each stays in memory until its response. Further requests wait. A limit
//! for each user keeps one user from taking all slots.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, PoisonError, Weak};

use tokio::sync::{OwnedSemaphorePermit, Semaphore};

/// The most concurrent large requests.
const TOTAL_MAX: usize = 8;
/// The most concurrent large requests of one user.
const PER_USER_MAX: usize = 4;

pub(crate) struct LargeRequests {
    all: Arc<Semaphore>,
    /// By user name. A semaphore lives only while one of its user's requests holds it or waits for it.
    people: Mutex<BTreeMap<String, Weak<Semaphore>>>,
}

/// A request's slot. Dropping it frees the slot.
#[derive(Debug)]
pub(crate) struct LargePermit {
    _of_all: OwnedSemaphorePermit,
    _of_person: OwnedSemaphorePermit,
}

impl Default for LargeRequests {
    fn default() -> Self {
        Self { all: Arc::new(Semaphore::new(TOTAL_MAX)), people: Mutex::default() }
    }
}

impl LargeRequests {
    /// Waits for a slot for one of this user's requests.
    pub(crate) async fn wait_for_slot(&self, person: &str) -> Option<LargePermit> {
        let of_person = self.semaphore_of(person).acquire_owned().await.ok()?;
        let of_all = Arc::clone(&self.all).acquire_owned().await.ok()?;
        Some(LargePermit { _of_all: of_all, _of_person: of_person })
    }

    fn semaphore_of(&self, person: &str) -> Arc<Semaphore> {
        let mut people = self.people.lock().unwrap_or_else(PoisonError::into_inner);
        people.retain(|_, semaphore| semaphore.strong_count() > 0);

        let existing = people.get(person).and_then(Weak::upgrade);
        let semaphore = existing.unwrap_or_else(|| Arc::new(Semaphore::new(PER_USER_MAX)));
        people.insert(person.to_owned(), Arc::downgrade(&semaphore));
        semaphore
    }
}

#[cfg(test)]
mod tests {
    use futures::FutureExt as _;

    use super::*;

    #[test]
    fn one_person_leaves_room_for_others() {
        let large = LargeRequests::default();
        let now = |person: &str| large.wait_for_slot(person).now_or_never().flatten();
        let mut anns: Vec<LargePermit> = (0..PER_USER_MAX).filter_map(|_| now("ann")).collect();
        assert_eq!(anns.len(), PER_USER_MAX);
        assert!(now("ann").is_none());
        let bobs: Vec<LargePermit> = (0..TOTAL_MAX).map_while(|_| now("bob")).collect();
        assert_eq!(bobs.len(), TOTAL_MAX - PER_USER_MAX);
        assert!(now("cleo").is_none());
        anns.pop();
        assert!(now("cleo").is_some());
    }
}
