//! *Stamps*, which keep a response from counting for a time that its attendee never saw.
//!
//! Ann accepts a meeting at 9:00 while another office moves it to 10:00. Neither edit knows the other, so the move cannot reset
//! her response. Each response is therefore written together with a stamp, which has a digest of the time that it answers.
//! After the merge, her stamp still names 9:00, so readers see her as not having answered.
//!
//! [`stamps`] adds the stamps to an edit, and [`settle`] applies and hides them for readers. A [`Slot`] is one participant's
//! response to the series or to one occurrence. An occurrence without a response of its own inherits that of the series.

use std::collections::BTreeSet;

use fasti_base::error::Object;

use super::{Slot, dangling, escape, leaf};
use crate::event::{self, FieldEdits, Flat, Leaf};
use crate::meeting::Meeting;
use crate::participant::Response;
use crate::timing;

/// The member that holds the stamps, by the path of their response.
const STAMPS: &str = "fasti:responses";

/// Removes the stamps, and shows each response to another time as unanswered.
pub fn settle(mut fields: Flat) -> Flat {
    let stamps: Vec<(String, String, Leaf)> = stamps_in(&fields)
        .map(|(stamp_path, path, stamp)| (stamp_path.clone(), path, stamp.clone()))
        .collect();
    if stamps.is_empty() {
        return fields;
    }
    for (stamp_path, ..) in &stamps {
        fields.remove(stamp_path);
    }

    let event = event::unflatten(&fields);
    let moved = moved_occurrences(&event);
    for (_, path, stamp) in stamps {
        let Some(slot) = Slot::parse(&path) else { continue };
        if !fields.contains_key(&path) {
            continue;
        }
        // A stamp for another time voids the response.
        let Some(stamp) = Stamp::parse(&stamp, &event, &slot) else {
            fields.insert(path, leaf(Response::NeedsAction));
            continue;
        };

        // A response to the series does not extend to an occurrence that was moved concurrently.
        for occurrence in stamp.unseen(&slot, &moved) {
            let path = occurrence.path(&fields);
            fields.entry(path).or_insert_with(|| leaf(Response::NeedsAction));
        }
        // Concurrent responses may leave the status of one and the stamp of another.
        fields.insert(path, Leaf::Text(stamp.status.to_owned()));
    }

    for path in dangling(&fields) {
        fields.remove(&path);
    }
    fields
}

/// The changes to stamps that go with an edit. `stored` has the stamps, and `after` is the visible result.
pub fn stamps(stored: &Flat, after: &Flat, edits: &FieldEdits) -> FieldEdits {
    let event = event::unflatten(after);
    let meeting = Meeting::of(&event);
    let moved = moved_occurrences(&event);
    let is_answered =
        |path: &str| after.get(path).is_some_and(|status| *status != leaf(Response::NeedsAction));

    // A response that survives a change of time holds for the new time.
    let surviving = stamps_in(stored)
        .filter(|(_, path, stamp)| {
            is_answered(path) && is_outdated(path, stamp, after, &event, &moved)
        })
        .map(|(_, path, _)| path);

    let mut changes = FieldEdits::new();
    for path in edits.keys().cloned().chain(surviving) {
        let Some(slot) = Slot::parse(&path) else { continue };
        let stamp_path = format!("{STAMPS}/{}", escape(&path));
        let participant = meeting.get(slot.occurrence.as_deref(), &slot.participant);
        let is_attendee = participant.is_some_and(|one| meeting.is_attendee(one));

        let needs_stamp = is_answered(&path) && is_attendee;
        if needs_stamp && let Some(status) = after.get(&path).and_then(Leaf::as_str) {
            changes.insert(stamp_path, Some(new_stamp(status, &slot, after, &event, &moved)));
        } else if stored.contains_key(&stamp_path) {
            changes.insert(stamp_path, None);
        }
    }
    changes
}

/// Whether a stamp is for another time, or misses a moved occurrence that inherits its response.
fn is_outdated(
    path: &str,
    stamp: &Leaf,
    fields: &Flat,
    event: &Object,
    moved: &[MovedOccurrence<'_>],
) -> bool {
    let Some(slot) = Slot::parse(path) else { return false };
    let Some(stamp) = Stamp::parse(stamp, event, &slot) else { return true };
    stamp.unseen(&slot, moved).iter().any(|occurrence| is_inherited(occurrence, fields))
}

/// Writes a [`Stamp`] for the event's current time.
fn new_stamp(
    status: &str,
    slot: &Slot,
    fields: &Flat,
    event: &Object,
    moved: &[MovedOccurrence<'_>],
) -> Leaf {
    let mut words = vec![status.to_owned(), timing::digest(event, slot.occurrence.as_deref())];
    if slot.occurrence.is_none() {
        let inherits = |id: &str| is_inherited(&Slot::new(Some(id), &slot.participant), fields);
        let covered = moved.iter().filter(|occurrence| inherits(occurrence.id));
        words.extend(covered.map(|occurrence| occurrence.digest.clone()));
    }
    Leaf::Text(words.join(" "))
}

/// Whether an occurrence takes this response from the series, because it has none of its own.
fn is_inherited(occurrence: &Slot, fields: &Flat) -> bool {
    !fields.contains_key(&occurrence.path(fields))
}

/// A status, the digest of the time that it answers and, for a series, those of its moved occurrences. It is stored as
/// these words, separated by spaces.
struct Stamp<'a> {
    status: &'a str,
    moved: BTreeSet<&'a str>,
}

impl<'a> Stamp<'a> {
    /// `None` unless the stamp is for the current time.
    fn parse(stamp: &'a Leaf, event: &Object, slot: &Slot) -> Option<Self> {
        let mut words = stamp.as_str()?.split(' ');
        let status = words.next()?;
        let digest = words.next()?;
        if digest != timing::digest(event, slot.occurrence.as_deref()) {
            return None;
        }
        Some(Self { status, moved: words.collect() })
    }

    /// The occurrences that were moved without the knowledge of an attendee who answered the series.
    fn unseen(&self, slot: &Slot, moved: &[MovedOccurrence<'_>]) -> Vec<Slot> {
        if slot.occurrence.is_some() {
            return Vec::new();
        }
        let unseen =
            moved.iter().filter(|occurrence| !self.moved.contains(occurrence.digest.as_str()));
        unseen.map(|occurrence| Slot::new(Some(occurrence.id), &slot.participant)).collect()
    }
}

/// An occurrence that has a time of its own.
struct MovedOccurrence<'a> {
    /// Its recurrence ID.
    id: &'a str,
    /// Identifies its current time.
    digest: String,
}

fn moved_occurrences(event: &Object) -> Vec<MovedOccurrence<'_>> {
    let ids = timing::moved_occurrences(event);
    ids.map(|id| MovedOccurrence { id, digest: timing::digest(event, Some(id)) }).collect()
}

/// Each stamp's path, the path of its response, and its value.
fn stamps_in(fields: &Flat) -> impl Iterator<Item = (&String, String, &Leaf)> {
    let from = fields.range(format!("{STAMPS}/")..);
    from.map_while(|(path, leaf)| Some((path, stamped_path(path)?, leaf)))
}

/// The path of the response that a stamp's path stands for. `None` for other fields.
pub(super) fn stamped_path(path: &str) -> Option<String> {
    event::keys(path.strip_prefix(STAMPS)?.strip_prefix('/')?).next()
}
