//! Bookings follow their events: once nobody edits them any more for a moment, and if whoever moved one could have given up what it
//! has booked. Else the booking stays as it is, and the list of conflicts says so.

use std::collections::BTreeMap;

use crate::error::CommandError;
use crate::events::event;
use crate::handlers::reserve::Times;
use crate::ids::ResourceId;
use crate::ledger::Ledger;
use crate::time::{Instant, SECOND};

/// How long an event has to be left alone. A series is booked anew with each change of its times: up to a thousand of them.
const QUIET: u64 = 3 * SECOND;

/// Who edits on and on is followed all the same.
const QUIET_MAX: u64 = 60 * SECOND;

/// Events that were edited, and when their bookings are looked at.
#[derive(Default)]
pub(crate) struct Following {
    /// When each was edited first, and when it is its turn.
    waiting: BTreeMap<String, (Instant, Instant)>,
}

impl Following {
    pub(crate) fn note(&mut self, now: Instant, uid: String) {
        let (first, due) = self.waiting.entry(uid).or_insert((now, now));
        *due = now.after(QUIET).min(first.after(QUIET_MAX));
    }

    /// The next one whose turn it is.
    pub(crate) fn next(&mut self, now: Instant) -> Option<String> {
        let next = self.waiting.iter().find(|(_, it)| it.1 <= now).map(|it| it.0.clone())?;
        self.waiting.remove(&next);
        Some(next)
    }

    pub(crate) fn next_due(&self) -> Option<Instant> {
        self.waiting.values().map(|it| it.1).min()
    }

    pub(crate) fn clear(&mut self) {
        self.waiting.clear();
    }
}

impl Ledger {
    /// Makes what this office has booked for an event follow it, wherever it was moved; and books what has come within
    /// reach of a series.
    pub(crate) fn follow(&mut self, time: i64, uid: &str) -> Result<(), CommandError> {
        self.bookings.unfollowed.remove(uid);
        if self.catching_up {
            // All bookings are checked once the node has caught up.
            return Ok(());
        }
        let own = self.origin();
        let has_booked = |id: &ResourceId| {
            let register = self.bookings.register(id);
            register.is_some_and(|it| {
                it.live(uid, |author| *author == own).next().is_some()
                    && self.moved_by_others(it, uid, &own).is_none()
            })
        };
        let resources: Vec<ResourceId> = self.bookings.of_event(uid).filter(has_booked).collect();
        if resources.is_empty() {
            return Ok(());
        }
        let Ok(event) = self.event_of(uid) else {
            // One whose authors don't count any more keeps what it has: they may count again.
            return if self.was_erased(uid) {
                self.release_of(time, uid, resources)
            } else {
                Ok(())
            };
        };
        if event::takes_no_place(&event) {
            return self.release_of(time, uid, resources);
        }
        // An event that takes no time any more keeps what it has.
        let Ok(times) = Times::of(&event, time) else { return Ok(()) };
        let invited = self.invited(uid, &event);
        resources.into_iter().try_for_each(|resource| {
            let times = self.times_invited(resource, uid, &invited, times.clone());
            self.claim(time, resource, uid, times, false)
        })
    }

    /// Looks again at all events for which this office has booked.
    pub(crate) fn follow_all(&mut self) {
        let own = self.origin();
        let booked = self.bookings.registers().flat_map(|register| {
            let books = register.books(None).map(|it| register.book(it));
            books.filter(|it| it.author == own).map(|it| it.uid.clone())
        });
        let booked: Vec<String> = booked.collect();
        self.bookings.unfollowed.extend(booked);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_event_is_followed_when_it_is_left_alone_and_after_a_minute_at_the_latest() {
        let mut following = Following::default();
        let (start, second) = (Instant(0), |it: u64| Instant(it * SECOND));
        following.note(start, "a".into());
        following.note(second(2), "a".into());
        assert_eq!(following.next(second(4)), None);
        assert_eq!(following.next(second(5)).as_deref(), Some("a"));
        assert_eq!(following.next_due(), None);
        (0..=60).for_each(|at| following.note(second(at), "b".into()));
        assert_eq!(following.next(second(60)).as_deref(), Some("b"));
    }
}
