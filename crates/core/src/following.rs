//! Delays the rebooking of edited events until their edits stop.
//!
//! When an event moves, the bookings that follow it are made again for the new time.

use std::collections::BTreeMap;

use fasti_base::time::{Instant, SECOND};

/// How long an event must go unedited. Rebooking a series can replace a thousand claims.
const QUIET: u64 = 3 * SECOND;

/// The longest delay for an event that is edited continuously.
const DELAY_MAX: u64 = 60 * SECOND;

/// The edited events whose bookings have yet to follow them.
#[derive(Default)]
pub(crate) struct Following {
    /// By the event's UID.
    waiting: BTreeMap<String, Wait>,
}

struct Wait {
    first_edit: Instant,
    due: Instant,
}

impl Following {
    /// Records an edit of an event, which postpones its rebooking.
    pub(crate) fn note(&mut self, now: Instant, uid: String) {
        let wait = self.waiting.entry(uid).or_insert(Wait { first_edit: now, due: now });
        wait.due = now.after(QUIET).min(wait.first_edit.after(DELAY_MAX));
    }

    /// Removes and returns an event that is due.
    pub(crate) fn next(&mut self, now: Instant) -> Option<String> {
        let (uid, _) = self.waiting.iter().find(|(_, wait)| wait.due <= now)?;
        let uid = uid.clone();
        self.waiting.remove(&uid);
        Some(uid)
    }

    pub(crate) fn next_due(&self) -> Option<Instant> {
        self.waiting.values().map(|wait| wait.due).min()
    }

    pub(crate) fn clear(&mut self) {
        self.waiting.clear();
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
