//! Recent uploads that may be half of one action. They are kept only in memory.
//!
//! Calendar apps need two requests to move an event or to split a series. For a split, one request ends the series earlier, and
//! the other creates its continuation.

use std::collections::VecDeque;

use fasti_events::meeting::Responses;
use serde_json::Value;

/// For how long the second half is expected, in milliseconds.
pub const WINDOW: i64 = 5 * 60 * 1000;
const UPLOADS_MAX: usize = 10_000;

/// The uploads that may still get their second half, oldest first.
#[derive(Clone, Default)]
pub struct RecentUploads(VecDeque<Upload>);

/// What an upload did to an event.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Half {
    /// It is a copy, in another calendar, of the event with this UID.
    CopyOf(String),
    /// The series now ends earlier.
    Shortened,
    /// It is a new series.
    Created,
    /// The series had these responses before it was shortened.
    Answered(Responses),
    /// A synced copy tried to end another office's series earlier, with these recurrence rules, and the edit was dropped. The
    /// rules are applied after all if a continuation arrives.
    Undone(Value),
    /// Like `Undone`, but the rules are never applied. A continuation is marked as `Doubled` instead.
    Refused(Value),
    /// It continues a `Refused` series, so it duplicates that series' later occurrences, and has a note that says so.
    Doubled,
}

#[derive(Clone)]
struct Upload {
    uid: String,
    half: Half,
    user: String,
    /// Unix time in milliseconds.
    time: i64,
}

impl RecentUploads {
    /// Remembers an upload, and drops those that are too old or too many.
    pub fn add(&mut self, uid: &str, half: Half, user: &str, time: i64) {
        while self.0.len() >= UPLOADS_MAX
            || self.0.front().is_some_and(|old| time - old.time > WINDOW)
        {
            self.0.pop_front();
        }
        self.0.push_back(Upload { uid: uid.to_owned(), half, user: user.to_owned(), time });
    }

    /// A user's recent uploads with their UIDs, newest first.
    pub fn by(&self, user: &str, time: i64) -> impl Iterator<Item = (&String, &Half)> {
        let recent = self.0.iter().rev().take_while(move |upload| time - upload.time <= WINDOW);
        recent.filter(move |upload| upload.user == user).map(|upload| (&upload.uid, &upload.half))
    }
}
