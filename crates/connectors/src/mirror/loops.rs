//! Stops writing an event that keeps coming back changed or duplicated, as when another sync program shares the calendar.
//!
//! It counts the rounds in which an import is followed by a write with the same `LoopKey`. For example, Fasti writes an event,
//! the other program copies it under a new UID, and Fasti imports the copy and writes it again. Such copies have no UID in
//! common, so new events share a key if they have the same title and start.

use std::collections::BTreeMap;
use std::time::Duration;

use fasti_calendar::Object;
use fasti_outbound::digest::hashed;
use fasti_outbound::error::CalendarError;
use serde_json::json;
use tokio::time::Instant;

const WINDOW: Duration = Duration::from_secs(600);
const PAUSE: Duration = Duration::from_secs(3600);
const REWRITES_MAX: u32 = 20;
const DUPLICATIONS_MAX: u32 = 5;
/// Beyond this, further events go unwatched until others expire.
const SUBJECTS_MAX: usize = 10_000;

/// Counts rounds: writes that follow an import of the same subject.
#[derive(Default)]
pub(super) struct Loops(BTreeMap<LoopKey, EchoCount>);

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum LoopKey {
    /// An event that both sides have had, by UID.
    Known(String),
    /// New events, by a hash of their title and start.
    New(String),
}

struct EchoCount {
    count: u32,
    expires: Instant,
    /// Whether an import has followed the last write, so that the next write completes a round.
    was_imported: bool,
}

impl LoopKey {
    pub(super) fn of(uid: &str, event: Option<&Object>, is_known: bool) -> Self {
        match event {
            Some(event) if !is_known => {
                Self::New(hashed(&json!([event.get("title"), event.get("start")]).to_string()))
            }
            _ => Self::Known(uid.to_owned()),
        }
    }

    fn limit(&self) -> u32 {
        if matches!(self, Self::Known(_)) { REWRITES_MAX } else { DUPLICATIONS_MAX }
    }
}

impl Loops {
    pub(super) fn note_import(&mut self, subject: &LoopKey) {
        if let Some(rounds) = self.0.get_mut(subject) {
            rounds.was_imported = true;
        }
    }

    /// Call before each write. Fails for [`PAUSE`] once a subject has reached its limit of rounds within [`WINDOW`].
    pub(super) fn check(&mut self, subject: LoopKey, now: Instant) -> Result<(), CalendarError> {
        self.0.retain(|_, rounds| rounds.expires > now);
        if self.0.len() >= SUBJECTS_MAX && !self.0.contains_key(&subject) {
            return Ok(());
        }

        let limit = subject.limit();
        let rounds = self.0.entry(subject).or_insert(EchoCount {
            count: 0,
            expires: now + WINDOW,
            was_imported: false,
        });
        if rounds.count < limit && std::mem::take(&mut rounds.was_imported) {
            rounds.count += 1;
            if rounds.count == limit {
                rounds.expires = now + PAUSE;
            }
        }
        if rounds.count < limit { Ok(()) } else { Err(CalendarError::Loop) }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_quick_rounds_stop_writes() {
        let event = Object::from_iter([("title".to_owned(), json!("Budget"))]);
        let first_refusal = |is_known: bool, is_imported: bool, seconds: u64| {
            let (mut loops, start) = (Loops::default(), Instant::now());
            (0..100).find(|round| {
                let uid = if is_known { "same".to_owned() } else { round.to_string() };
                let subject = LoopKey::of(&uid, Some(&event), is_known);
                if is_imported {
                    loops.note_import(&subject);
                }
                loops.check(subject, start + Duration::from_secs(round * seconds)).is_err()
            })
        };
        assert_eq!(
            [true, false].map(|is_known| first_refusal(is_known, true, 10)),
            [Some(20), Some(5)]
        );
        assert_eq!([true, false].map(|is_known| first_refusal(is_known, false, 1)), [None; 2]);
        assert_eq!(first_refusal(true, true, 60), None);
    }
}
